//go:build deploy

package containers

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// helm runs lint or template on the chart, without any cluster.
func helm(values string, args ...string) (string, error) {
	cmd := exec.Command("helm", append(args, "../../../deploy/helm/raftboard", "--kubeconfig", os.DevNull, "--namespace", "agents",
		"--set", "image.repository=image,image.tag=1", "--values", "-")...)
	cmd.Stdin = strings.NewReader(values)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// exampleValues returns the first YAML block after a heading of a page.
func exampleValues(t *testing.T, page, heading string) string {
	_, rest, _ := strings.Cut(readFile(t, "../../../docs/"+page), "# "+heading+"\n")
	_, rest, _ = strings.Cut(rest, "```yaml\n")
	values, _, _ := strings.Cut(rest, "```")
	return values
}

func TestTheChartPassesLint(t *testing.T) {
	if out, err := helm(exampleValues(t, "monitoring.md", "In Kubernetes"), "lint", "--strict"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestValuesReachTheManifests(t *testing.T) {
	for _, c := range []struct{ values, want, unwanted string }{
		{"", `"podManagementPolicy":"Parallel" "publishNotReadyAddresses":true "maxUnavailable":1 {"port":8973}
			"livenessProbe":{"failureThreshold":6,"httpGet":{"path":"/livez" "readinessProbe":{"httpGet":{"path":"/readyz"
			"terminationGracePeriodSeconds":604800 "terminationGracePeriodSeconds":60,
			"RAFTBOARD_BACKUP_EVERY","value":"6h" "RAFTBOARD_BACKUP_KEEP","value":"8"`, `coreos gateway grafana "name":"backups" ATTACHMENTS AWS_`},
		{exampleValues(t, "kubernetes.md", "A store for attachments"), `"RAFTBOARD_ATTACHMENTS","value":"s3://files/board"
			"AWS_ENDPOINT_URL","value":"https://s3.example.com" {"key":"AWS_SECRET_ACCESS_KEY","name":"s3-keys"}`, `AWS_REGION "/attachments"`},
		{"attachments: {existingClaim: nfs}", `"claimName":"nfs" "mountPath":"/attachments" "value":"/attachments/store"`, "AWS_"},
		{"attachments: null", "", "ATTACHMENTS"}, // as --reuse-values takes them from an older chart
		{"", `"storage":"10Gi"`, ""},             // without a look into the cluster, this may be the upgrade of an earlier chart
		{"persistence: {size: 200Gi}", `"storage":"200Gi"`, ""},
		{"backups: {compress: true}", `"RAFTBOARD_BACKUP_COMPRESS","value":"zstd"`, ""},
		{"backups: {enabled: false}", "", "RAFTBOARD_BACKUP"},
		{"{backups: {every: 1d, keep: 30, volume: {size: 50Gi, storageClass: cold}}, maintenance: {enabled: true, command: recover --yes --at-index 7, ordinal: 1}}",
			`"value":"1d" "value":"30" "storage":"50Gi"}},"storageClassName":"cold" "claimName":"backups-x-raftboard-1"`, ""},
		{exampleValues(t, "kubernetes.md", "Values"), `"type":"LoadBalancer" "nodeSelector":{"disk":"ssd"} ["serve","--log-level=debug"]`, ""},
		{exampleValues(t, "monitoring.md", "In Kubernetes"), `ServiceMonitor "release":"prometheus" main/docs/full-disk.md $labels.instance
			up{job=\"x-raftboard-peers\",namespace=\"agents\"}`, `job=\"raftboard\"`},
		{"{resources: {memory: 1000Mi}, env: {A: 1000000, B: false}, persistence: {storageClass: fast, retention: {whenDeleted: Delete}}}",
			`"800MiB" "limits":{"memory":"1000Mi"} "value":"1000000" "value":"false" "storageClassName":"fast" "whenDeleted":"Delete"`, ""},
		{"{tls: {existingSecret: mine}, networkPolicy: {adminFrom: []}}", `"secretName":"mine"`, `"kind":"Secret" {"port":8973}`},
		{"httpRoute: {enabled: true, parentRefs: [{name: gate}], hostnames: [a.example, b.example]}",
			`HTTPRoute "hostname":"x-raftboard.agents.svc.cluster.local" "RAFTBOARD_HTTP_HOST","value":"a.example,b.example"`, ""},
		{`extraResources: [{kind: A, metadata: {name: "{{ .Release.Name }}-a"}}, "kind: {{ upper .Release.Name }}"]`, `"x-a" "kind":"X"`, ""},
		{`overrides: {peerService: {merge: {spec: {publishNotReadyAddresses: false, list: [a, b, c], one: [a]}}, patch: [
			{op: remove, path: /spec/list/0}, {op: add, path: /spec/list/1, value: d}, {op: replace, path: /spec/list/2, value: e},
			{op: remove, path: /spec/one/0}, {op: add, path: /spec/one/-, value: f}, {op: remove, path: /spec/clusterIP},
			{op: add, path: /spec/ports/1/a~1b~0, value: 0}]}}`,
			`"publishNotReadyAddresses":false "list":["b","d","e"] "one":["f"] "a/b~":0`, "clusterIP"},
	} {
		out, err := helm(c.values, "template", "x")
		if err != nil {
			t.Fatalf("%s: %v\n%s", c.values, err, out)
		}
		var manifests strings.Builder
		for document := range strings.SplitSeq(out, "\n---\n") {
			if err := json.NewEncoder(&manifests).Encode(decode[any](t, document)); err != nil {
				t.Fatal(err)
			}
		}
		wantText(t, manifests.String(), strings.Fields(c.want)...)
		for text := range strings.FieldsSeq(c.unwanted) {
			if strings.Contains(manifests.String(), text) {
				t.Errorf("the values %s render %s", c.values, text)
			}
		}
	}
}

func TestANewPodIsHeldUnreadyWhereMinReadySecondsIsIgnored(t *testing.T) {
	for version, held := range map[string]bool{"v1.33.5-gke.100": true, "v1.34.0-gke.100": false} {
		out, err := helm("", "template", "x", "--kube-version", version)
		if err != nil || strings.Contains(out, "initialDelaySeconds: 30") != held {
			t.Errorf("%s: want held %v, got %v\n%s", version, held, err, out)
		}
	}
}

func TestTheChartRefusesBadValues(t *testing.T) {
	for _, c := range [][2]string{
		{"replica: 5", "'replica' not allowed"},
		{"replicas: 2", "/replicas"},
		{"resources: {memory: 1.5Gi}", "/resources/memory"},
		{"{replicas: 5, confirmScaleDownTo: 3}", "set it to 0"},
		{"maintenance: {command: recover, ordinal: 0}", "needs maintenance.enabled"},
		{"maintenance: {enabled: true, command: recover}", "set maintenance.ordinal"},
		{"maintenance: {enabled: true, command: recover --yes, ordinal: 0}", "add --at-index"},
		{"{maintenance: {enabled: true}, persistence: {retention: {whenScaled: Delete}}}", "would delete every volume"},
		{"attachments: {bucket: files}", "/attachments/bucket"},
		{"attachments: {bucket: 's3://files', existingClaim: nfs}", "one store"},
		{"attachments: {existingSecret: keys}", "set attachments.bucket"},
		{"backups: {every: daily}", "/backups/every"},
		{"backups: {volume: {storageClass: cold}}", "needs backups.volume.size"},
		{"backups: null", "--reset-then-reuse-values"},
		{"prometheusRule: {enabled: true}", "set serviceMonitor.enabled"},
		{"httpRoute: {enabled: true}", "set httpRoute.parentRefs"},
		{"overrides: {deployment: {}}", "deployment"},
		{"overrides: {service: {patch: [{op: remove, path: /spec/ports/2}]}}", "/spec/ports/2 does not exist"},
		{"overrides: {service: {patch: [{op: add, path: /spek/type, value: a}]}}", "/spek/type does not exist"},
	} {
		if out, err := helm(c[0], "template", "x"); err == nil || !strings.Contains(out, c[1]) {
			t.Errorf("%s: want a refusal with %q, got %v: %.500s", c[0], c[1], err, out)
		}
	}
}
