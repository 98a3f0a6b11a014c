//go:build deploy

package containers

import (
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const (
	kubernetesPage = "docs/kubernetes.md"
	helmUpgrade    = "helm upgrade raftboard deploy/helm/raftboard --reuse-values "
)

// installChart starts a control plane, and follows the page up to the first login.
func installChart(t *testing.T) *kubelet {
	k := &kubelet{site: newSite(t), hosts: map[string]*machines.Machine{}, ready: map[string]bool{}, stopping: map[string]bool{}}
	// Shorter waits save minutes, and leave the nodes less time to learn each other's new addresses.
	k.run(`control-plane
		sed -i -e 's/^env: {}/env: {RAFTBOARD_DRAIN_DELAY: 100ms}/' \
			-e 's/^overrides: {}/overrides: {statefulSet: {merge: {spec: {minReadySeconds: 0}}}}/' deploy/helm/raftboard/values.yaml
		export RAFTBOARD_TIMEOUT=1m`)
	k.reconcile = k.syncPods
	wantText(t, k.follow(kubernetesPage, "Install"), "Succeeded")
	wantText(t, k.follow(kubernetesPage, "The first login and the dashboard"), "logged in as alice", "/3 voters")
	// From now on the client names the pods, because nothing here takes a dead address out of the Service.
	k.run(`kubectl get configmap raftboard-ca -o 'jsonpath={.data.ca\.crt}' >ca.crt; cp ~/.config/raftboard/profiles/*/token alice.token
		export RAFTBOARD_ENDPOINTS=$(echo raftboard-{0,1,2}.raftboard-peers.agents.svc.cluster.local:8970 | tr ' ' ,)`)
	return k
}

func TestTheChartInstallsUpgradesAndRecovers(t *testing.T) {
	t.Parallel()
	k := installChart(t)
	addresses := map[string]string{}
	for pod, host := range k.hosts {
		k.checkAccess(host.Name, pod)
		addresses[pod] = host.Address
	}
	// The API server refuses this upgrade if the chart's version has leaked into an immutable field.
	k.run("sed -i 's/^version: .*/version: 99.0.0+next/' deploy/helm/raftboard/Chart.yaml")
	k.whileWriting(k.upgradeWhileAPodFails)
	for pod, host := range k.hosts {
		if host.Address == addresses[pod] {
			t.Errorf("the upgrade did not replace %s", pod)
		}
	}
	k.follow(kubernetesPage, "Back up")
	k.run("raftboard snapshot inspect board.snap")
	wantText(t, k.follow(kubernetesPage, "Recover from a lost majority"), "NODE raftboard-1", `"data-raftboard-2" deleted`)
	k.checkWrites()
}

func TestANewReleaseGetsALargeVolumeAndAnUpgradeKeepsItsSize(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	wantText(t, s.run(`control-plane
		chart="deploy/helm/raftboard --set image.repository=image,image.tag=1"
		helm install new $chart
		helm install old $chart --set persistence.size=10Gi
		helm upgrade old $chart --reset-values
		helm upgrade new $chart --reset-values
		kubectl get statefulsets -o 'jsonpath={range .items[*]}{.metadata.name}={..storage} {end}'`), "new-raftboard=96Gi", "old-raftboard=10Gi")
}

func TestTheChartChangesMembersOnlyOnPurpose(t *testing.T) {
	t.Parallel()
	k := installChart(t)
	k.refuses("kubectl run unrestricted --image none --dry-run=server", "violates PodSecurity")
	k.refuses(helmUpgrade+"--set replicas=1", "confirmScaleDownTo=1")
	k.upgradeBadlyAndRollBack()
	k.follow(kubernetesPage, "Replace a lost volume")
	k.awaitThreeVoters()
	k.follow(kubernetesPage, "Scale down")
	k.follow(kubernetesPage, "Scale up")
	k.awaitThreeVoters()
	k.refuses(helmUpgrade+"--set backups.volume.size=20Gi", "--cascade=orphan")
	k.follow(kubernetesPage, "A volume for the backups")
	k.run(`volume=/run/volumes/$(kubectl get pvc backups-raftboard-2 -o 'jsonpath={.metadata.uid}')
		until raftboard snapshot inspect $volume/*.snap &>/dev/null; do sleep 0.2; done`)
	for _, service := range []string{"raftboard", "raftboard-peers"} {
		selected := k.run("kubectl get pods -o name -l $(kubectl get service " + service + " -o wide --no-headers | awk '{print $NF}')")
		if len(strings.Fields(selected)) != 3 {
			t.Errorf("the Service %s selects %q", service, selected)
		}
	}
	k.workstation.WriteFile("sidecar.yaml", exampleValues(t, "kubernetes.md", "Copy backups out of the cluster"))
	admitted := k.run(helmUpgrade + "--values sidecar.yaml --set maintenance.enabled=true,grafanaDashboard.enabled=true,requireSeparateHosts=true,image.pullSecrets={registry}")
	if strings.Contains(admitted, "PodSecurity") {
		t.Errorf("the sidecar does not meet the restricted level:\n%s", admitted)
	}
	k.run(`kubectl get configmap -l grafana_dashboard=1 -o 'jsonpath={.items[0].data.raftboard\.json}' | cmp - deploy/helm/raftboard/files/dashboard.json`)
	k.refuses(helmUpgrade+"--set maintenance.enabled=false,replicas=1", "from 3 to 1")
}
