//go:build deploy

package certrenewal

import (
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const shortLife = "RAFTBOARD_CERT_TTL=1m"

// load starts a worker that keeps its connection, and two loops whose every call makes a new one. A loop ends when its
// file NAME.on is gone. Each call leaves a line in NAME.ok, or its output in the file failed.
const load = `touch failed post.on curl.on
raftboard token create worker >worker.token
raftboard work 'claims/*' --token-file worker.token -- cat &>work.log &
echo $! >work.pid
call() { if out=$("${@:2}" 2>&1); then echo >>$1.ok; else echo "$(date +%T) ${*:2}: $out" >>failed; fi; sleep 0.3; }
(while [[ -e post.on ]]; do
	call post raftboard post claims/$((++i)) $i --endpoints n$((i % 3 + 1)):8970,n$(((i + 1) % 3 + 1)):8970
	sleep 0.3
done; touch post.ended) &>/dev/null &
(while [[ -e curl.on ]]; do
	call curl curl -sS --fail --cacert ` + machines.ProfileAuthority + ` --oauth2-bearer $(<worker.token) https://n$((++i % 3 + 1)):8972/v1/whoami
done; touch curl.ended) &>/dev/null &`

func TestCertificatesOfOneMinuteRenewUnderLoadWithoutAFailedCall(t *testing.T) {
	n := machines.SecuredCluster(t, shortLife)
	workstation := n.On("workstation")
	// A fourth node stays down until its certificate has expired. It has no vote, so the others can spare it.
	sleeper := n.Add("n4")
	sleeper.Run("printf '%s\\n' RAFTBOARD_NONVOTER=true " + shortLife + " >>/etc/raftboard/raftboard.env")
	workstation.Run(load)
	workstation.Follow("docs/nodes.md", "Add a node")
	sleeper.Eventually("curl --silent --fail localhost:8973/readyz")
	sleeper.Run("systemctl stop raftboard")

	// Its certificate is the youngest, so the first ones of the other nodes expire before it.
	sleeper.Run(`lasts() { openssl x509 -in /var/lib/raftboard/tls/node.crt -noout -checkend $1; }
		test -s /var/lib/raftboard/tls/node.crt
		if lasts 61; then exit 1; fi
		while lasts 0; do sleep 1; done`)
	workstation.Run(": >curl.ok")
	workstation.Eventually("test $(wc -l <curl.ok) -ge 3 -o -s failed")
	workstation.Run("rm curl.on") // curl knows one node at a time, and cannot bridge its restart
	workstation.Eventually("test -e curl.ended")
	wantNoFailedCall(t, workstation)

	sleeper.Run("systemctl start raftboard")
	n.On("n1").Run("systemctl restart raftboard")
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		n.On(name).Eventually("curl --silent --fail localhost:8973/readyz")
		workstation.Run("raftboard status --check --local --endpoints " + name + ":8970")
	}
	workstation.Run("rm post.on")
	workstation.Eventually("test -e post.ended")
	wantNoFailedCall(t, workstation)
	posted := strings.TrimSpace(workstation.Run("wc -l <post.ok"))
	workstation.Eventually("test $(raftboard results 'claims/*' -o jsonl | wc -l) = " + posted)
	workstation.Run("kill $(<work.pid)")
	said := workstation.Eventually("! kill -0 $(<work.pid) && cat work.log")
	if !strings.Contains(said, "done "+posted+"  failed 0") {
		t.Errorf("%s items were posted, and work said:\n%s", posted, said)
	}
	n.WantNoStringInLogs()
}

func wantNoFailedCall(t *testing.T, workstation *machines.Machine) {
	t.Helper()
	if failed := workstation.Run("cat failed"); failed != "" {
		t.Fatalf("these calls failed:\n%s", failed)
	}
}
