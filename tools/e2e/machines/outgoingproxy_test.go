//go:build deploy

package machines_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"raftboard/tools/e2e/machines"
)

func TestClientsUseAnOutgoingProxyOnlyWhereTheyNeedIt(t *testing.T) {
	t.Parallel()
	tinyproxy, err := exec.LookPath("tinyproxy")
	if err != nil {
		t.Fatalf("run this test with tools/deploy.sh: %v", err)
	}
	n := machines.New(t, "n1", "gate", "box")
	n1, gate, box := n.On("n1"), n.On("gate"), n.On("box")
	n1.Run(inAnotherTerminal("raftboard serve --init --data-dir data"))
	for port, rule := range map[int]string{3128: "BasicAuth ann sesame", 3129: "ConnectPort 443", 3130: ""} {
		gate.Run(fmt.Sprintf(`printf 'Port %[1]d\nListen 0.0.0.0\n%[2]s\n' >%[1]d.conf; %[3]s -d -c %[1]d.conf &>%[1]d.log & echo $! >%[1]d.pid
			until ss -Hltn | grep :%[1]d; do kill -0 $!; sleep 0.05; done`, port, rule, tinyproxy))
	}
	gate.Run("kill -STOP $(<3130.pid)")
	const good, strict, hung, dead = "http://ann:ses%61me@gate:3128", "gate:3129", "gate:3130", "gate:3131"
	box.Paste("echo STRING >string", n1.Eventually("raftboard invite ann --role supervisor,orchestrator --data-dir data"))
	box.Run("raftboard login - <string; export PYTHONPATH=" + machines.Quote(machines.Repository(t)+"/client/python/src"))
	clients := []string{
		"RAFTBOARD_CONFIG_DIR=$(mktemp -d) raftboard login - <string",
		"raftboard append facts/a 1",
		os.Getenv("TEST_PYTHON") + ` -c 'import raftboard; raftboard.connect().append("facts/a", "x" * 100_000)'`,
	}
	var running sync.WaitGroup
	// try starts each client, which must succeed, or else fail with all these words.
	try := func(environment string, words ...string) {
		for _, client := range clients {
			running.Go(func() {
				out, err := box.Try(environment + " " + client)
				right := (err == nil) == (len(words) == 0) && !strings.Contains(out, "sesame")
				for _, word := range words {
					right = right && strings.Contains(out, word)
				}
				if !right {
					t.Errorf("%s %s: %v, want %q\n%s", environment, client, err, words, out)
				}
			})
		}
	}
	for _, proxy := range []string{strict, hung, dead} {
		try("HTTPS_PROXY=" + proxy)
	}
	running.Wait()

	// Packets for the node go to a hardware address that nobody has.
	box.Run("ip neighbour replace " + n1.Address + " lladdr 02:00:00:00:00:01 dev eth0 nud permanent")
	const briefly = "RAFTBOARD_TIMEOUT=3s HTTPS_PROXY="
	try("HTTPS_PROXY=" + good)
	try(briefly+strict, "proxy gate:3129", "403", "allow CONNECT")
	try(briefly+"gate:3128", "407", "USER:PASSWORD")
	try(briefly+"bob:sesame@gate:3128", "USER:PASSWORD")
	try(briefly+hung, "failed (no answer)", "check that the proxy runs")
	try(briefly+dead, "failed (connection refused)")
	try(briefly+good+" NO_PROXY=n1,10.78.0.0/24", "no answer")
	running.Wait()

	box.Run("sed -i /n1/d /etc/hosts; ip route add prohibit " + n1.Address + "; export https_proxy=" + good)
	try("")
	running.Wait()
	box.Run(`raftboard post claims/a 1; raftboard work 'claims/*' --until-empty --max-attempts 1 -- raftboard append facts/job '"from a job"'`)
	contains(t, box.Run(`coproc raftboard mcp
		echo '{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"t","version":"1"}}}' >&${COPROC[1]}
		read -r <&${COPROC[0]}
		echo '{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"bb_read","arguments":{"key":"facts/job"}}}' >&${COPROC[1]}
		grep -m 1 '"id":2' <&${COPROC[0]}`), "from a job")
	for _, host := range []string{"codex", "gemini"} {
		contains(t, box.Run("raftboard mcp config "+host), "https_proxy")
	}

	box.Run("ip route delete prohibit " + n1.Address + "; ip link delete eth0; unset https_proxy")
	try(briefly, "no route to the nodes", "set HTTPS_PROXY")
	running.Wait()
}
