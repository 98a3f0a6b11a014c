//go:build deploy

package containers

import (
	"strings"

	"raftboard/tools/e2e/machines"
)

// awaitPod waits until a JSONPath of a pod matches a shell pattern. Unlike kubectl wait, it follows the name from one pod to the next.
func (k *kubelet) awaitPod(name, path, pattern string) {
	k.t.Helper()
	k.run("until [[ $(kubectl get pod " + name + " --ignore-not-found -o 'jsonpath=" + path + "') == " + pattern + " ]]; do sleep 0.5; done")
}

const (
	imagePath = "{.spec.containers[0].image}"
	readyPath = `{.status.conditions[?(@.type=="Ready")].status}`
)

// upgradeWhileAPodFails follows the page, and loses the first pod after the last one was replaced. The controller then deletes
// the pod between them, without which there is no majority.
func (k *kubelet) upgradeWhileAPodFails() {
	upgrade, await, _ := strings.Cut(machines.Blocks(k.t, kubernetesPage, "Upgrade")[0], "\n")
	k.unready = "raftboard-2" // holds the rollout
	k.run(upgrade)
	k.awaitPod("raftboard-2", imagePath+" {.status.phase}", "*:2?Running")
	k.awaitThreeVoters()
	k.pending = "raftboard-0"
	k.run("kubectl delete pod raftboard-0")
	k.unready = ""
	k.awaitPod("raftboard-1", "{.metadata.deletionTimestamp}"+imagePath, "@(*Z*|*:2)")
	k.run(`until status=$(raftboard status 2>&1); [[ $status == *'raftboard-1 was told to stop'* ]]; do
			[[ $(kubectl get pod raftboard-1 -o 'jsonpath=` + imagePath + `') == *:1 ]] || { echo "the upgrade took the majority: $status"; exit 1; }
			sleep 0.2
		done
		raftboard append facts/during 1 --token-file writer.token`)
	// A pod that the operator deletes must come back with the new values, or they could not repair it.
	k.awaitPod("raftboard-0", "{.status.phase}", "Pending")
	wantText(k.t, k.run("kubectl get pod raftboard-0 -o 'jsonpath="+imagePath+"'"), ":2")
	k.pending = ""
	k.run(await)
}

// upgradeBadlyAndRollBack overrides the refusal to upgrade an unhealthy cluster, with an image that does not exist.
func (k *kubelet) upgradeBadlyAndRollBack() {
	const upgrade = helmUpgrade + "--set image.tag=" + missingTag
	k.unready = "raftboard-0"
	k.awaitPod("raftboard-0", readyPath, "False")
	k.refuses(upgrade+",confirmRepair=1", "raftboard-0 is not ready")
	k.run(upgrade + ",confirmRepair=2")
	k.unready = ""
	k.awaitPod("raftboard-2", imagePath, "*:"+missingTag)
	k.run(helmUpgrade + "--dry-run=server") // the rollout begins with the broken pod, so a correction needs no confirmation
	k.follow(kubernetesPage, "Undo an upgrade")
}
