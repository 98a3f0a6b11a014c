//go:build deploy

package machines_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

// watched returns four machines that write down every start of raftboard, also by the service. They share no files,
// and their programs that reach another machine's files fail.
func watched(t *testing.T) *machines.Network {
	names := []string{"workstation", "n1", "n2", "n3"}
	n := machines.New(t, names...)
	for _, name := range names {
		n.On(name).Run(`touch /run/commands; chmod 666 /run/commands; mkdir /opt/watched; mv /usr/bin/raftboard /opt/raftboard
			printf '#!/bin/sh\necho "$(hostname) $1" >>/run/commands\nexec /opt/raftboard "$@"\n' >/usr/bin/raftboard
			for program in scp sftp ssh rsync; do
				printf '#!/bin/sh\necho "$(hostname) copies a file" >>/run/commands\nexit 1\n' >/opt/watched/$program
			done
			chmod 755 /usr/bin/raftboard /opt/watched/*; export PATH=/opt/watched:$PATH`)
	}
	return n
}

func wantSixCommandsAndAWorkingCluster(t *testing.T, n *machines.Network) {
	t.Helper()
	workstation := n.On("workstation")
	got := strings.Split(strings.TrimSpace(workstation.Run("sort /run/commands")), "\n")
	if want := []string{"n1 invite", "n1 invite", "n1 serve", "n2 serve", "n3 serve", "workstation login"}; !slices.Equal(got, want) {
		t.Fatalf("the page ran %q, want %q", got, want)
	}
	workstation.Eventually("raftboard status | grep 'healthy.*3/3 voters'")
	whoami := workstation.Run("raftboard token whoami")
	for _, word := range []string{"ann", "operator", "supervisor", "orchestrator"} {
		contains(t, whoami, word)
	}
	workstation.Run(`raftboard append facts/hello '"world"'`)
	const curl = "curl --fail --cacert " + machines.ProfileAuthority
	contains(t, workstation.Run(curl+" https://n1:8972/ui/"), "<html")
	refuses(t, workstation, curl+" https://n1:8972/v1/whoami", "401")
	refuses(t, workstation, "curl n1:8973/livez", "(7)") // the admin port stays on loopback
}

// inAnotherTerminal leaves a command running. The script stop ends it.
func inAnotherTerminal(command string) string {
	return "exec " + strings.TrimSpace(command) + " &>>/var/lib/standins/journal & echo $! >pid"
}

const stop = "kill $(<pid); while kill -0 $(<pid); do sleep 0.1; done"

func TestTheDeployPageHasNoBlockThatTheTestsLeaveOut(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(machines.Repository(t), machines.DeployPage))
	if err != nil {
		t.Fatal(err)
	}
	const run = 13 // five in the steps, two for the package, and six for your own authority
	if blocks := strings.Count(string(text), "```") / 2; blocks != run {
		t.Errorf("the page has %d blocks, and the tests run and count %d", blocks, run)
	}
}

func TestSixCommandsGiveAClusterThatOutlivesItsFirstNode(t *testing.T) {
	t.Parallel()
	n := watched(t)
	found := inAnotherTerminal(machines.Blocks(t, machines.DeployPage, "1. Found the cluster")[0])
	join := inAnotherTerminal(machines.Blocks(t, machines.DeployPage, "2. Join the other nodes")[0])
	n.DeployWith(found, join)
	wantSixCommandsAndAWorkingCluster(t, n)
	contains(t, n.On("n1").Eventually("raftboard node list"), "n3") // n1 has no login

	workstation := n.On("workstation")
	wantWhole := func() {
		t.Helper()
		n.On("n1").Eventually("curl --silent --fail localhost:8973/readyz")
		workstation.Eventually("raftboard status | grep 'healthy.*3/3 voters'")
		contains(t, workstation.Eventually("raftboard get facts/hello --consistency stale --endpoints n1:8970"), "world")
	}
	n.On("n1").Run(stop + "; " + found)
	wantWhole()

	n.On("n1").Run(stop + "; rm -r /var/lib/raftboard")
	n.On("n1").Paste(join, n.On("n2").Run("raftboard invite --node"))
	wantWhole()

	n.On("n1").Destroy()
	n.Add("n1")
	invitation := n.On("n3").Eventually("raftboard invite --node")
	contains(t, n.On("n1").Paste("raftboard serve --join STRING || echo exit $?", invitation), "raftboard node remove n1")
	workstation.Run("raftboard node remove n1 --yes")
	n.On("n1").Paste(join, invitation)
	wantWhole()

	n.On("n2").Destroy() // now the majority needs the new node
	workstation.Eventually(`raftboard append facts/hello '"again"'`)
	n.WantNoStringInLogs()
}

func TestThePackageTakesTheSameSixCommands(t *testing.T) {
	t.Parallel()
	n := watched(t)
	n.Deploy()
	wantSixCommandsAndAWorkingCluster(t, n)

	n.On("workstation").Run(`for id in $(raftboard token list -o jsonl | grep admits_nodes | grep -oP '"id":"\K[^"]+'); do
		raftboard token revoke $id; done; test -n "$id"`)
	for _, name := range []string{"n1", "n2"} { // one starts without its setting, and one with a string that has ended
		n.On(name).Run("systemctl restart raftboard")
		n.On("workstation").Eventually("raftboard status | grep 'healthy.*3/3 voters'")
	}
	refuses(t, n.On("n1"), "systemctl stop raftboard; rm -r /var/lib/raftboard/*; systemctl start raftboard", "--join")
	n.WantNoStringInLogs()
}

func TestThreeNodesRunOnOneMachine(t *testing.T) {
	t.Parallel()
	laptop := machines.New(t, "laptop").On("laptop")
	// The nodes stay in the background, so their output must not hold the terminal open.
	laptop.Run("{\n" + machines.Blocks(t, "docs/nodes.md", "Three nodes on one machine")[0] + "} &>>/var/lib/standins/journal")
	laptop.Eventually("raftboard status | grep 'healthy.*3/3 voters'")
	contains(t, laptop.Run("raftboard token whoami"), "orchestrator")
}
