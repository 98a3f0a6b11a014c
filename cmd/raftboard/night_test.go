//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	firstNight               = "2020-01-01"
	nightBudget, nightPerJob = 1_000_000, 20_000 // as on the page
)

// The test runs the blocks of the page as they stand, but for the times, a shorter --stalled-for, and two lines in front
// of the job, which break one slot and tell the provider which slot calls.
func TestTwoNightsWithTheCommandsOfTheOvernightPage(t *testing.T) {
	t.Parallel()
	// The schedule names the second night. In this zone, the date cannot change during the test.
	ahead := 12 - time.Now().UTC().Hour()
	noon := time.Now().In(time.FixedZone(fmt.Sprintf("Etc/GMT%+d", -ahead), ahead*3600))
	n, secondNight := newNights(t), noon.Format(time.DateOnly)
	n.provider.downAt = nightPrompt{"red", firstNight, 5}
	n.provider.allDownAt = nightPrompt{"blue", secondNight, 10}
	n.provider.killAt = map[nightPrompt]bool{
		{"blue", firstNight, 10}: true, {"blue", firstNight, 25}: true, {"red", secondNight, 10}: true, {"red", secondNight, 25}: true,
	}

	t.Log("in the first night, red's provider is down until blue has finished, and then red spends its budget")
	n.writePrompts("red", firstNight, 60)
	n.writePrompts("blue", firstNight, 30)
	n.run(strings.Replace(n.page.setUp, "date -u +%F", "echo "+firstNight, 1))
	n.start("chat", n.page.notifier)
	n.start("planner", n.page.planner)
	n.startWorkers("good", "gpu", "poor")
	n.killAndReplaceAWorker()
	n.killAndReplaceAWorker()
	n.wantNotices("team-red/** is stalled: its attempts fail")
	n.wantFinished("blue", 30)
	n.provider.endOutage()
	n.run(`raftboard results 'claims/team-red/**' --follow --count 20`)
	n.cluster.nodes[n.cluster.awaits("ready", ready(3)).Leader.Name].signal(syscall.SIGKILL)
	n.wantNotices("team-red/** is stalled: a budget is spent")
	n.wantBudgetSpent("red")
	red, blue := n.checkBill("red", 0), n.checkBill("blue", 0)
	if seen := n.run(n.page.morning); !strings.Contains(seen, "the draft is not allowed") {
		t.Errorf("the morning does not show the provider's message:\n%s", seen)
	}

	t.Log("in the second night, the workers are dead when the schedule posts")
	for name := range n.workers {
		n.kill(name)
	}
	n.writePrompts("red", secondNight, 50)
	n.writePrompts("blue", secondNight, 20)
	soon := time.Now().Add(70 * time.Second).In(noon.Location())
	schedule := strings.NewReplacer("0 22", soon.Format("4 15"), "Europe/Oslo", noon.Location().String()).Replace(n.page.schedule)
	posted := n.run(schedule + "raftboard results 'claims/nightly/*' --follow --count 1 -o name")
	if !strings.Contains(posted, "claims/nightly/"+soon.UTC().Format("2006-01-02T15-04-00Z")) {
		t.Errorf("the schedule has posted: %s", posted)
	}
	n.wantNotices("team-red/** is stalled: no worker", "team-blue/** is stalled: no worker")
	n.startWorkers("good-2", "gpu-2")
	n.killAndReplaceAWorker()
	n.killAndReplaceAWorker()
	n.wantNotices("team-red/** is stalled: a budget is spent")
	n.wantBudgetSpent("red")
	n.run(n.page.raise)
	n.wantFinished("red", 110)
	n.wantFinished("blue", 50)
	n.checkBill("red", red)
	n.checkBill("blue", blue)
	t.Log(n.run(n.page.morning))
	// The broken slot may fail red's last item, which has failed in the outage too. Its pause then outlasts the short
	// --stalled-for, so one more notice can be true.
	if len(n.notices) > 0 {
		n.wantNotices("team-red/** is stalled: its attempts fail")
	}
	if len(n.notices) > 0 {
		t.Errorf("one notice too many: %s", <-n.notices)
	}
	n.provider.Lock()
	defer n.provider.Unlock()
	for _, status := range []int{http.StatusBadRequest, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable} {
		if n.provider.statuses[status] == 0 {
			t.Errorf("the provider never answered %d", status)
		}
	}
	t.Logf("the provider billed %d calls, and refused these: %v", len(n.provider.bill), n.provider.statuses)
}

// nights is a cluster, a provider and a chat, with the scripts of "Leave it running overnight" in a directory.
type nights struct {
	*pageShell
	page     struct{ ask, job, night, setUp, worker, notifier, morning, raise, planner, schedule string }
	cluster  *trio
	provider *nightProvider
	notices  chan string
	workers  map[string]*background
}

func newNights(t *testing.T) *nights {
	n := &nights{cluster: launchTrio(t), notices: make(chan string, 100), workers: map[string]*background{}}
	// The page's blocks in sh come first, and are about other things.
	p, blocks := &n.page, shellBlocksOf(t, "docs/outages.md")[strings.Count(repoFile(t, "docs/outages.md"), "```sh\n"):]
	fields := []*string{&p.ask, &p.job, &p.night, &p.setUp, &p.worker, &p.notifier, &p.morning, &p.raise, &p.planner, &p.schedule}
	if len(blocks) != len(fields) {
		t.Fatalf("docs/outages.md has %d blocks in bash, but the test runs %d", len(blocks), len(fields))
	}
	for i, field := range fields {
		*field = strings.ReplaceAll(blocks[i], "--stalled-for 15m", "--stalled-for 30s")
	}
	n.provider = &nightProvider{lastOfSlot: map[string]*nightCall{}, statuses: map[int]int{}, killed: map[string]bool{}, victims: make(chan string, 100)}
	routes := http.NewServeMux()
	routes.Handle("/model", n.provider)
	routes.HandleFunc("/chat", func(_ http.ResponseWriter, r *http.Request) {
		var message struct{ Text string }
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			t.Errorf("the chat got no JSON: %v", err)
		}
		n.notices <- message.Text
	})
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	n.cluster.awaits("ready", ready(3))
	n.pageShell = newPageShell(t, "RAFTBOARD_ENDPOINTS="+n.cluster.endpoints, "PROVIDER="+server.URL+"/model", "MODEL=scripted",
		"WEBHOOK_URL="+server.URL+"/chat", "NO_PROXY=*")
	n.write("ask.sh", p.ask)
	n.write("job.sh", "API_KEY=$RAFTBOARD_AS/$RAFTBOARD_SLOT\ncase $API_KEY in gpu*/2) exit 1 ;; esac\n"+p.job)
	n.write("night.sh", p.night)
	return n
}

func (n *nights) writePrompts(team, night string, rows int) {
	var lines []byte
	for row := 1; row <= rows; row++ {
		lines = fmt.Appendln(lines, nightPrompt{team, night, row})
	}
	n.write(team+".txt", string(lines))
}

func (n *nights) start(name, block string) *background {
	env := append([]string{"API_KEY=unused-key", "RAFTBOARD_AS=" + name, "DIR=" + n.dir}, n.env...)
	return begin(n.t, env, exec.Command("sh", "-c", `cd "$DIR" && exec `+block))
}

func (n *nights) startWorkers(names ...string) {
	for _, name := range names {
		n.workers[name] = n.start(name, n.page.worker)
	}
}

func (n *nights) kill(name string) {
	n.workers[name].signal(syscall.SIGKILL)
	delete(n.workers, name)
}

// killAndReplaceAWorker waits until a job hangs in its second step. The worker's other jobs may be anywhere.
func (n *nights) killAndReplaceAWorker() {
	n.t.Helper()
	name := n.receive(n.provider.victims, "a call that hangs")
	if n.workers[name] == nil { // two of its calls hung at once
		return
	}
	n.provider.noteKill(name)
	n.kill(name)
	n.startWorkers(name + "-again")
}

func (n *nights) receive(from <-chan string, what string) string {
	n.t.Helper()
	select {
	case text := <-from:
		return text
	case <-time.After(5 * time.Minute):
		n.t.Fatalf("waited in vain for %s\n%s", what, n.run(n.page.morning+"raftboard trigger list"))
		return ""
	}
}

// wantNotices requires the next notices to contain these texts, in any order.
func (n *nights) wantNotices(want ...string) {
	n.t.Helper()
	for len(want) > 0 {
		notice := n.receive(n.notices, fmt.Sprintf("the notices %q", want))
		at := slices.IndexFunc(want, func(text string) bool { return strings.Contains(notice, text) })
		if at < 0 {
			n.t.Fatalf("got the notice %q, want %q\n%s", notice, want, n.run(n.page.morning))
		}
		want = slices.Delete(want, at, at+1)
	}
}
