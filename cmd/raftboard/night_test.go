//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// nightProvider bills for its answers. It goes down after 60 of them, until a notice of the stall arrives.
type nightProvider struct {
	sync.Mutex
	calls, answers int
	billed         map[string]int
	down           bool
	notices        chan string
	halfway        chan struct{}
}

func isBadPrompt(n int) bool { return n%50 == 17 }

func (p *nightProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Team, Text string
		Prompt     int
	}
	err := json.NewDecoder(r.Body).Decode(&in)
	p.Lock()
	defer p.Unlock()
	switch p.calls++; {
	case r.URL.Path == "/chat":
		p.down = false
		p.notices <- in.Text
	case p.down:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.Header.Get("Authorization") == "Bearer poor":
		w.Header().Set("Retry-After", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusTooManyRequests)
	case p.calls%40 == 0:
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	case err != nil || isBadPrompt(in.Prompt):
		w.WriteHeader(http.StatusBadRequest)
	default:
		tokens := 9900 + in.Prompt
		p.billed[in.Team] += tokens
		_, _ = fmt.Fprintf(w, `{"usage":{"total_tokens":%d}}`, tokens)
		if p.answers++; p.answers == 150 {
			close(p.halfway)
		}
		p.down = p.answers == 60
	}
}

// The test runs the blocks of the page as they stand, but for a shorter --stalled-for and a line that breaks one slot.
func TestAShortNightWithTheCommandsOfItsPage(t *testing.T) {
	t.Parallel()
	var blocks []string
	for _, found := range regexp.MustCompile("(?s)```(?:sh|cron)\n(.*?)```").FindAllStringSubmatch(repoFile(t, "docs/overnight.md"), -1) {
		blocks = append(blocks, strings.ReplaceAll(found[1], "--stalled-for 15m", "--stalled-for 20s"))
	}
	job, setUp, worker, notifier, morning, raise, cron := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5], blocks[6]
	p := &nightProvider{billed: map[string]int{}, notices: make(chan string, 100), halfway: make(chan struct{})}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	c, dir := launchTrio(t), t.TempDir()
	c.awaits("ready", ready(3))
	env := []string{"RAFTBOARD_ENDPOINTS=" + c.endpoints, "PROVIDER=" + server.URL, "WEBHOOK_URL=" + server.URL + "/chat", "NO_PROXY=*", "DIR=" + dir}
	shell := func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	if err := os.WriteFile(filepath.Join(dir, "job.sh"), []byte(`[ "$API_KEY$RAFTBOARD_SLOT" != gpu2 ] || exit 1`+"\n"+job), 0o600); err != nil {
		t.Fatal(err)
	}
	shell(`for team in red blue; do seq 200 | jq -c "{team: \"$team\", prompt: .}" > $team.jsonl; done` + "\n" + setUp)
	for name, script := range map[string]string{"good": worker, "gpu": worker, "poor": worker, "chat": notifier} {
		begin(t, append([]string{"API_KEY=" + name, "RAFTBOARD_AS=" + name}, env...), exec.Command("sh", "-c", `cd "$DIR" && exec `+script))
	}
	notice := func(want string) {
		t.Helper()
		select {
		case text := <-p.notices:
			if !strings.Contains(text, want) {
				t.Fatalf("want %q in the notice %q\n%s", want, text, shell(morning))
			}
		case <-time.After(5 * time.Minute):
			t.Fatalf("no notice with %q\n%s", want, shell(morning))
		}
	}
	finished := func(team string) {
		t.Helper()
		got := shell(strings.ReplaceAll(`raftboard results 'claims/team-TEAM/*' --wait 5m -o name 2>/dev/null | wc -l
			raftboard claims 'claims/team-TEAM/*' --parked -o name | cut -d/ -f3 | sort -n`, "TEAM", team))
		if got = strings.Join(strings.Fields(got), " "); got != "196 17 67 117 167" {
			t.Fatalf("%s has this number of results, and these parked items: %s\n%s", team, got, shell(morning))
		}
	}
	spent := func(team string) int {
		t.Helper()
		got := shell(`raftboard queue list 'claims/team-` + team + `/*' -o json | jq '.. | .spent? | numbers'`)
		p.Lock()
		defer p.Unlock()
		if got != fmt.Sprintln(p.billed[team]) {
			t.Errorf("%s has spent %s, and the provider has billed %v", team, got, p.billed)
		}
		return p.billed[team]
	}

	leader := c.awaits("ready", ready(3)).Leader.Name
	notice("fail")
	select {
	case <-p.halfway:
		c.nodes[leader].signal(syscall.SIGKILL)
	case <-time.After(5 * time.Minute):
		t.Fatalf("the run has not resumed\n%s", shell(morning))
	}
	notice("budget")
	finished("blue")
	spent("blue")
	if tokens := spent("red"); tokens < 1_000_000 || tokens > 1_030_000 {
		t.Errorf("red has spent %d", tokens)
	}
	seen := shell(morning)
	// The run may end before a sound slot of that worker has had an item since the outage. Then all of it still backs off.
	deadSlot := regexp.MustCompile(`(?m)^gpu .*(failing slot 2|backs off .*ended with 1$)`)
	if t.Log(seen); !deadSlot.MatchString(seen) || !strings.Contains(seen, "answered 400") {
		t.Error("the morning does not show the dead slot and the bad items")
	}
	shell(raise)
	finished("red")
	spent("red")
	if len(p.notices) > 0 {
		t.Errorf("one notice too many: %s", <-p.notices)
	}

	cron = strings.NewReplacer("0 22 * * * ", "", `\%F`, "2030-01-01", "/usr/local/bin/", "").Replace(cron)
	if got := shell(cron + "export RAFTBOARD_AS=other\n" + cron + "raftboard list 'claims/nightly/*' -o name | wc -l"); got != "1\n" {
		t.Errorf("two machines have posted: %s", got)
	}
}
