//go:build hosts

package hosts

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Each answer of the scripted model costs two tokens.
func TestTheManualsScriptCountsWhatAnAgentUses(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/workers.md")
	check(t, err)
	blocks := regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	claude, codex, _ := strings.Cut(strings.ReplaceAll(blocks[1][1], "--retry-for 30m", "--until-empty --max-attempts 1"), "\n")
	cluster, dir := startCluster(t)
	for _, host := range chosen("claude-code", "codex") {
		w := newWorld(t, cluster, dir, host)
		w.operator.run("for item in completes gives-up refused; do raftboard post claims/$item 1; done")
		s := w.newSeat().signIn(host, "worker").useModel(host, func(a *agent) {
			switch lease := a.expect(a.prompt, leaseLine); {
			case strings.Contains(lease, "completes"):
				a.complete(lease, "done")
			case strings.Contains(lease, "refused"):
				a.call("bb_claims", object{})
				a.turns <- turn{tool: providerError}
			}
		})
		s.configure(host, "")
		s.write("project/metered.sh", blocks[0][1])
		command, want := claude, `(?s)completes,.*,[46],0\.\d+\s.*gives-up,.*,2,0\.\d+\s.*refused,.*,[24],0\.\d+\s`
		if host == "codex" {
			command, want = strings.TrimSpace(codex), `(?s)completes,.*,4,\s.*gives-up,.*,2,\s.*refused,.*printed no usage`
		}
		s.expect(command+" 2>&1 || test $? = 4", `(?s)its item: I have finished.*parked claims/refused[^\n]*no credit`)
		w.operator.expect("raftboard results 'claims/*' --all -o csv --sums tokens,usd", want)
	}
}
