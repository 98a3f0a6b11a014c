//go:build deploy

package containers

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/tools/e2e/machines"
)

// object has the fields that the kubelet reads of a pod, a claim or a Secret.
type object struct {
	Metadata struct{ Name, Namespace, UID, DeletionTimestamp string }
	Data     map[string][]byte
	Spec     struct {
		Hostname, Subdomain        string
		SecurityContext            struct{ RunAsUser, RunAsGroup, FSGroup int }
		InitContainers, Containers []podContainer
		Volumes                    []struct {
			Name                  string
			PersistentVolumeClaim *struct{ ClaimName string }
			Secret                *struct {
				SecretName  string
				DefaultMode int
			}
		}
	}
}

type podContainer struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct{ HTTPGet struct{ Path, Port string } }

// kubelet stands in for the scheduler, the kubelet, the storage driver and DNS. It does not restart a container that exits.
type kubelet struct {
	*site
	hosts    map[string]*machines.Machine // by pod name
	ready    map[string]bool              // by UID, for every pod that it has started
	stopping map[string]bool              // by UID, for every pod that it has sent SIGTERM
	pending  string                       // the name of a pod for which no host has room
	unready  string                       // the name of a pod whose probes fail, although its node works
}

// missingTag is the tag of an image that cannot be pulled.
const missingTag = "missing"

// api calls the API server. A pod may vanish at any time, so only the caller knows whether a refusal matters.
func (k *kubelet) api(method, path, body string, answer any) {
	contentType := "application/json"
	if method == "PATCH" {
		contentType = "application/merge-patch+json"
	}
	out := k.runtime.Run("ssh workstation " + machines.Quote(fmt.Sprintf(
		"curl -sS --cacert /run/kube/ca.crt -H 'Authorization: Bearer test' -H 'Content-Type: %s' -X %s -d '%s' https://127.0.0.1:6443/api/v1/namespaces/agents/%s",
		contentType, method, body, path)))
	if err := json.Unmarshal([]byte(out), &answer); err != nil {
		k.t.Fatalf("%s %s: %v\n%s", method, path, err, out)
	}
}

func (k *kubelet) syncPods() {
	var pods struct{ Items []object }
	k.api("GET", "pods", "", &pods)
	for _, pod := range pods.Items {
		name, uid := pod.Metadata.Name, pod.Metadata.UID
		switch wasReady, started := k.ready[uid]; {
		case pod.Metadata.DeletionTimestamp != "":
			if !started || k.stop(name, uid) {
				k.api("DELETE", "pods/"+name, `{"gracePeriodSeconds":0,"preconditions":{"uid":"`+uid+`"}}`, nil)
			}
		case !started:
			if name != k.pending && !strings.HasSuffix(pod.Spec.Containers[0].Image, ":"+missingTag) {
				k.start(pod)
			}
		case k.hosts[name] != nil && (name != k.unready && k.probesPass(pod)) != wasReady:
			k.report(pod, "Running", !wasReady)
		}
	}
}

// stop sends SIGTERM once, and reports whether the container has ended. A node may wait for other pods, so it does not block.
func (k *kubelet) stop(name, uid string) bool {
	result := "/run/containers/" + name + "/stopped-" + uid
	if !k.stopping[uid] {
		k.stopping[uid] = true
		// Only a node that was removed from its cluster may exit with an error.
		k.runtime.Run("(set +e; container stop " + name + " || grep -q removed /run/containers/" + name + "/log; echo $? >" + result + ") &>/dev/null &")
	}
	status := strings.TrimSpace(k.runtime.Run("[[ ! -e " + result + " ]] || cat " + result))
	if status != "" && status != "0" {
		k.t.Fatalf("SIGTERM did not end %s cleanly", name)
	}
	return status == "0"
}

func (k *kubelet) report(pod object, phase string, ready bool) {
	k.ready[pod.Metadata.UID] = ready
	k.api("PATCH", "pods/"+pod.Metadata.Name+"/status", fmt.Sprintf(
		`{"status":{"phase":%q,"conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%q}]}}`,
		phase, map[bool]string{true: "True", false: "False"}[ready], time.Now().Format(time.RFC3339)), nil)
}

// start starts a node in the background, and runs any other pod to its end.
func (k *kubelet) start(pod object) {
	name := pod.Metadata.Name
	volumes, ok := k.prepareVolumes(pod)
	if !ok {
		return
	}
	k.api("POST", "pods/"+name+"/binding", `{"metadata":{"name":"`+name+`"},"target":{"name":"host"}}`, nil)
	if pod.Spec.Subdomain == "" {
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			k.define(name, k.container(pod, c, k.runtime, volumes))
			k.runtime.Run("container run " + name + " &>>/run/containers/" + name + "/log")
		}
		k.report(pod, "Succeeded", false)
		return
	}
	if host := k.hosts[name]; host != nil {
		host.ChangeAddress()
	} else {
		domain := "." + pod.Metadata.Namespace + ".svc.cluster.local"
		k.hosts[name] = k.Add("host-"+name, pod.Spec.Hostname+"."+pod.Spec.Subdomain+domain, "raftboard"+domain)
	}
	k.define(name, k.container(pod, pod.Spec.Containers[0], k.hosts[name], volumes))
	k.runtime.Run("container start " + name)
	k.report(pod, "Running", false)
}

// prepareVolumes returns each volume's directory in /run/volumes, or false while a claim is missing.
// As in Kubernetes, root owns the files, and only fsGroup opens them to the pod.
func (k *kubelet) prepareVolumes(pod object) (map[string]string, bool) {
	volumes := map[string]string{}
	for _, v := range pod.Spec.Volumes {
		var source object
		dir, fill := pod.Metadata.UID+"-"+v.Name, ""
		switch {
		case v.PersistentVolumeClaim != nil:
			k.api("GET", "persistentvolumeclaims/"+v.PersistentVolumeClaim.ClaimName, "", &source)
			if source.Metadata.UID == "" || source.Metadata.DeletionTimestamp != "" {
				return nil, false
			}
			dir, fill = source.Metadata.UID, "mkdir -p -m 700 lost+found"
		case v.Secret != nil:
			k.api("GET", "secrets/"+v.Secret.SecretName, "", &source)
			for file, text := range source.Data {
				fill += fmt.Sprintf("echo %s >%s; chmod %o %[2]s\n", machines.Quote(string(text)), file, v.Secret.DefaultMode)
			}
		}
		k.runtime.Run(fmt.Sprintf("install -d -m 2775 -g %d /run/volumes/%s; cd $_; %s", pod.Spec.SecurityContext.FSGroup, dir, fill))
		volumes[v.Name] = dir
	}
	return volumes, true
}

func (k *kubelet) container(pod object, spec podContainer, host *machines.Machine, volumes map[string]string) container {
	c, ids := k.image, pod.Spec.SecurityContext
	c.machine, c.user = host.Name, fmt.Sprintf("%d:%d", ids.RunAsUser, ids.RunAsGroup)
	if ids.FSGroup != 0 {
		c.groups = fmt.Sprint(ids.FSGroup)
	}
	fields := map[string]string{"metadata.name": pod.Metadata.Name, "metadata.uid": pod.Metadata.UID}
	var earlier []string // a variable can refer only to those before it
	for _, v := range spec.Env {
		value := strings.NewReplacer(earlier...).Replace(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
		c.env, earlier = append(c.env, v.Name+"="+value), append(earlier, "$("+v.Name+")", value)
	}
	for _, arg := range spec.Args {
		c.args = append(c.args, strings.NewReplacer(earlier...).Replace(arg))
	}
	for _, m := range spec.VolumeMounts {
		c.mounts = append(c.mounts, mount(volumes[m.Name], m.MountPath, m.ReadOnly))
	}
	return c
}

// probesPass asks a pod's three probes from outside, at its address.
func (k *kubelet) probesPass(pod object) bool {
	c, ports := pod.Spec.Containers[0], map[string]int{}
	for _, port := range c.Ports {
		ports[port.Name] = port.ContainerPort
	}
	command := "curl -sf --fail-early --max-time 30"
	for _, p := range []probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
		command += fmt.Sprintf(" http://%s:%d%s", k.hosts[pod.Metadata.Name].Address, ports[p.HTTPGet.Port], p.HTTPGet.Path)
	}
	_, err := k.runtime.Try(command)
	return err == nil
}
