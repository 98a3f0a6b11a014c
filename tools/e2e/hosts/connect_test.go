//go:build hosts

package hosts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestEachHostWithWhatMCPConfigPrints(t *testing.T) {
	cluster, dir := startCluster(t)
	overHTTP := "--agent ann --url https://" + cluster.Nodes[2].HTTP
	for _, c := range []struct {
		name  string
		hosts []string
		test  func(w *world, host string)
	}{
		{"stdio", chosen(), func(w *world, host string) { finishesAnItem(w, host, "") }},
		{"http", chosen(), func(w *world, host string) { finishesAnItem(w, host, "--url https://"+cluster.Nodes[1].HTTP) }},
		{"worker", chosen(), passesOnTheWorkersVariables},
		{"hook", chosen("claude-code"), keepsOffLockedFiles("", atTheTop)},
		{"hook-subdirectory", chosen("claude-code"), keepsOffLockedFiles("", inASubdirectory)},
		{"hook-worktree", chosen("claude-code"), keepsOffLockedFiles("", inAWorktree)},
		{"http-hook", chosen("claude-code"), keepsOffLockedFiles(overHTTP, atTheTop)},
		{"http-hook-subdirectory", chosen("claude-code"), keepsOffLockedFiles(overHTTP, inASubdirectory)},
		{"http-hook-worktree", chosen("claude-code"), keepsOffLockedFiles(overHTTP, inAWorktree)},
		{"http-hook-outage", chosen("claude-code"), warnsOfAnUncheckedEdit},
		{"logout", chosen(), startsAfterALogout},
		{"sandbox", chosen("codex"), explainsTheSandbox},
	} {
		for _, host := range c.hosts {
			name := host + "-" + c.name
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				c.test(newWorld(t, cluster, dir, name), host)
			})
		}
	}
}

func finishesAnItem(w *world, host, flags string) {
	w.operator.run(`raftboard post claims/greet '"Grüße 🌍"'`)
	s := w.newSeat().signIn(w.board, "worker").useModel(host, func(a *agent) {
		grant := a.call("bb_claim", object{"next": "claims/*"})
		a.complete(a.expect(grant, leaseLine), "read "+a.expect(grant, `Grüße \S`))
	})
	s.run(s.configure(host, flags))
	w.operator.expect("raftboard results 'claims/*' -o json", `read Grüße 🌍`)
}

func startsAfterALogout(w *world, host string) {
	var told atomic.Bool
	s := w.newSeat().useModel(host, func(a *agent) {
		a.must("bb_claim", object{"next": "claims/*"}, `no profile .*raftboard login`)
		told.Store(true)
	})
	s.run("raftboard login " + w.operator.run("raftboard invite "+w.board))
	command := s.configure(host, "")
	s.run("raftboard logout && " + command)
	if !told.Load() {
		w.t.Error("the host did not run the model")
	}
}

// The configuration names another agent, and no cluster or board. So only the worker's variables can lead to the item.
func passesOnTheWorkersVariables(w *world, host string) {
	w.operator.run(`raftboard post claims/a 1 && raftboard post claims/b 2`)
	s := w.newSeat()
	s.useModel(host, func(a *agent) {
		given, got := s.variablesOf(isHost), s.variablesOf(isBridge)
		if !slices.Contains(given, "RAFTBOARD_KEY=claims/a") || !slices.Equal(given, got) {
			a.fail("the worker set\n%q\nbut the bridge has\n%q", given, got)
		}
		a.complete(a.must("bb_claim", object{"next": "claims/*"}, `(?s)claimed claims/a .*`+leaseLine), "finished by the agent")
	})
	s.export("RAFTBOARD_TOKEN=unused") // the configuration then refers to it
	command := s.configure(host, "--as scout")
	s.export("RAFTBOARD_TOKEN=")
	s.write("token", w.token(w.board, "worker"))
	s.run("raftboard work 'claims/a*' --require-finish --until-empty --max-attempts 1 -b " + w.board + " --endpoints " + strings.Join(w.cluster.Endpoints(0), ",") +
		" --cacert " + w.cluster.CACert + " --token-file ../token -- " + command)
	w.operator.expect("raftboard results claims/a -o json", `finished by the agent`)
	w.operator.expect("raftboard claims --free", `claims/b`)
}

func isBridge(args []string) bool { return len(args) > 1 && args[1] == "mcp" }

func isHost(args []string) bool {
	return filepath.Base(args[0]) != "raftboard" && slices.Contains(args, prompt)
}

// variablesOf lists raftboard's variables that are not empty, in a process of this seat.
func (s *seat) variablesOf(is func(args []string) bool) []string {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range processes {
		args, _ := os.ReadFile(process + "/cmdline") // a process may have ended
		data, _ := os.ReadFile(process + "/environ")
		if env := strings.Split(string(data), "\x00"); slices.Contains(env, "HOME="+s.home) && is(strings.Split(string(args), "\x00")) {
			slices.Sort(env)
			return slices.DeleteFunc(env, func(v string) bool { return !strings.HasPrefix(v, "RAFTBOARD_") || strings.HasSuffix(v, "=") })
		}
	}
	return nil
}

func explainsTheSandbox(w *world, host string) {
	var advice string
	s := w.newSeat().signIn(w.board, "worker").useModel(host, func(a *agent) {
		if answer := a.inSandbox("raftboard post claims/a 1"); advice == "" {
			advice = a.expect(answer, `a sandbox or firewall .*\(in Codex: (.*)\)`)
		}
	})
	s.run("codex exec '" + prompt + "'")
	s.run("codex exec " + advice + " '" + prompt + "'")
	w.operator.expect("raftboard claims --free", `claims/a`)
}
