//go:build deploy

package machines_test

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"raftboard/tools/e2e/machines"
)

// The last fifty items wait for the file go-on, so that some are left when the broken machine comes back.
// Item 7 hangs with one child in a process group of its own, and one in a session of its own.
const jobThatMayHang = `read -r n
if [ -e broken ]; then echo 'Credit balance is too low' >&2; exit 1; fi
if [ "$n" = 7 ]; then
	timeout 7001 sleep 7002 &
	(setsid sleep 7003 &)
	raftboard progress 'step 2 of 3' --count tokens=70
	echo 'waiting for the database' >&2
	until [ -e speak ]; do sleep 0.2; done
	echo 'still waiting' >&2
	wait
fi
until [ "$n" -le 150 ] || [ -e go-on ]; do sleep 0.2; done
hostname
`

func TestABrokenMachineParksNothingAndAHungJobIsFoundFromAfar(t *testing.T) {
	t.Parallel()
	brokenFor, err := time.ParseDuration(cmp.Or(os.Getenv("BROKEN"), "5s"))
	if err != nil {
		t.Fatalf("set BROKEN to a time such as 1m: %v", err)
	}
	names := []string{"n1", "n2", "n3"}
	n := machines.New(t, "workstation", "n1", "n2", "n3")
	workstation, broken := n.On("workstation"), n.On("n3")
	const endpoints = "export RAFTBOARD_ENDPOINTS=n1:8970,n2:8970,n3:8970"
	for _, name := range names { // without authentication, because nobody types a token into the browser
		n.On(name).Run(inAnotherTerminal("raftboard serve --data-dir data --auth off --unsafe-no-auth-on-network --bootstrap-expect 3 " +
			"--join n1:8970,n2:8970,n3:8970 --grpc-addr 0.0.0.0:8970 --raft-addr 0.0.0.0:8971 --http-addr 127.0.0.1:8972 --advertise " + name))
		n.On(name).WriteFile("job", jobThatMayHang)
	}
	workstation.Eventually(endpoints + "; raftboard status | grep 3/3; raftboard queue open 'claims/*'")
	broken.Run("touch broken go-on")
	for _, name := range names {
		n.On(name).Run(endpoints + `; (set +e; raftboard work 'claims/*' -j 4 --until-empty --as worker -- sh job
			echo "exit $?" >ended) &>>/var/lib/standins/journal &`)
		workstation.Eventually("raftboard who | grep " + name)
	}
	began := time.Now()
	workstation.Run(`echo 7 | raftboard post --from - --key 'claims/{line}'`)
	workstation.Eventually("raftboard claims | grep 'waiting for the database'")
	workstation.Run(`seq 200 | raftboard post --from - --key 'claims/{line}'; raftboard queue finish 'claims/*'`)

	script, err := os.ReadFile("../../../tools/ui/needs-you.ts")
	if err != nil {
		t.Fatal(err)
	}
	n.On("n1").WriteFile("needs-you.mts", string(script))
	n.On("n1").Run("ln -s " + machines.Quote(os.Getenv("TEST_NODE_MODULES")) + "; " + machines.Quote(os.Getenv("TEST_NODE")) +
		" needs-you.mts http://127.0.0.1:8972/ui/ 'n3.*Credit balance is too low'")
	broken.Run(fmt.Sprintf("sleep %.0f; rm broken", max(0, brokenFor-time.Since(began)).Seconds()))
	workstation.Eventually("raftboard results 'claims/*' --partial | grep n3")
	for _, name := range names {
		n.On(name).Run("touch go-on")
	}

	host := n.On(strings.TrimSpace(workstation.Run(`raftboard why claims/7 | grep -oP '^runs.* on \Kn\d'`)))
	contains(t, workstation.Run("raftboard claims | grep 'claims/7 '"), host.Name)
	const survivors = `cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep -cx '700[123]' || true`
	if got := strings.TrimSpace(host.Run(survivors)); got != "4" {
		t.Fatalf("the children of the job have %s of their 4 arguments", got)
	}
	workstation.Run(`(set +e; raftboard logs claims/7 -f; echo "exit $?") &>followed &`)
	workstation.Eventually("grep 'waiting for the database' followed")
	n.On(statusFrom(t, workstation).Leader.Name).Run("kill -KILL $(<pid)")
	host.Run("touch speak")
	workstation.Eventually("grep 'still waiting' followed")
	workstation.Run("raftboard cancel claims/7 --leader-wait 1m")
	for _, name := range names {
		contains(t, n.On(name).Eventually("grep exit ended"), "exit 0")
	}
	if got := strings.TrimSpace(host.Run(survivors)); got != "0" {
		t.Errorf("processes of the cancelled job are left: %s", got)
	}
	contains(t, workstation.Eventually("grep ^exit followed"), "exit 0")
	contains(t, workstation.Run("grep waiting followed | paste -sd,"), "waiting for the database,still waiting\n")
	contains(t, workstation.Run("raftboard results 'claims/*' --partial -o jsonl 2>/dev/null | wc -l"), "199")
	t.Log(workstation.Run("raftboard results 'claims/*' --partial 2>/dev/null | grep -o 'n[123]$' | sort | uniq -c; cat followed"))
}
