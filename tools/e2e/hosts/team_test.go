//go:build hosts

package hosts

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const (
	sharedFile = "src/syntax.go"
	question   = "Which licence shall we use?"
	answer     = "Use <b>MIT</b>, please."
	note       = "Add an example."
)

type item struct {
	Key   string   `json:"key"`
	Text  string   `json:"text"`
	Needs []string `json:"needs,omitempty"`
	After []string `json:"after,omitempty"`
	For   string   `json:"for,omitempty"`
}

// plan has 30 items. The assignments give each worker its scene, and anybody may take the rest.
func plan() []item {
	design := []string{"claims/design"}
	items := []item{
		{Key: "claims/design", For: "cara"},
		{Key: "claims/dropped", Needs: design, For: "worker-2"},
		{Key: "claims/licence", After: []string{"claims/dropped"}, For: "worker-2"},
		{Key: "claims/manual", Needs: []string{"claims/licence"}, For: "worker-2"},
		{Key: "claims/parser", Needs: design, For: "worker-1"},
		{Key: "claims/lexer", Needs: design, For: "dan"},
	}
	release := item{Key: "claims/release", Needs: []string{"claims/licence"}}
	for i := range 23 {
		part := item{Key: fmt.Sprint("claims/part-", i), Needs: design}
		if i >= 8 { // these run after the failover
			part.Needs = []string{"claims/lexer", fmt.Sprint("claims/part-", i/2)}
		}
		items, release.Needs = append(items, part), append(release.Needs, part.Key)
	}
	items = append(items, release)
	for i := range items {
		items[i].Text = "Write the " + strings.TrimPrefix(items[i].Key, "claims/") + "."
	}
	slices.Reverse(items) // the order of posting must not matter
	return items
}

// team is the story of the test. Its channels close when a scene has been reached, so nothing depends on speed.
type team struct {
	*world
	droppedHeld, fileLocked, failedOver, finishing chan struct{}
}

// The lead and the two workers run what the team page says for several machines.
func TestATeamFinishesItsPlanThroughAFailover(t *testing.T) {
	t.Parallel()
	cluster, dir := startCluster(t)
	scene := func() chan struct{} { return make(chan struct{}) }
	tm := &team{newWorld(t, cluster, dir, "default"), scene(), scene(), scene(), scene()}

	var running sync.WaitGroup
	defer running.Wait()
	defer tm.abort()
	start := func(s *seat, command string) {
		running.Go(func() {
			if _, err := s.try(command); err != nil {
				t.Error(err)
				tm.abort()
			}
		})
	}
	page, remote := readTeamPage(t), tm.newRemote(nil)
	logins := strings.Fields(tm.operator.run(page.invite))
	lead := tm.newClone(remote).useModel("claude-code", tm.lead)
	claude, codex := tm.newClone(remote).useModel("claude-code", tm.oneItem), tm.newClone(remote).useModel("codex", tm.oneItem)
	// Unlike a user's home, this one is in /tmp, all of which the sandbox would leave open.
	codex.run(`printf '[sandbox_workspace_write]\nexclude_slash_tmp = true\n' >>~/.codex/config.toml`)
	lead.run(strings.Replace(page.leadsMachine, "STRING", logins[0], 1))
	start(claude, strings.Replace(page.claude, "STRING", logins[1], 1))
	start(codex, strings.Replace(page.codex, "STRING", logins[2], 1))
	// These two change no files. They claim in a loop, which is faster than a new host for each item.
	for name, host := range map[string]string{"cara": "claude-code", "dan": "codex"} {
		s := tm.newSeat().useModel(host, tm.manyItems).signIn(name, "worker")
		start(s, s.configure(host, ""))
	}
	start(lead, page.lead)

	survivor := tm.killTheLeader()
	person := tm.newSeat().signIn("pat", "worker")
	start(person, fmt.Sprintf("node %s 'https://%s/ui/#/%s/now' %s '%s' '%s'",
		filepath.Join(os.Getenv("HOSTS_DIR"), "answer.ts"), survivor, tm.board, cluster.CACert, question, answer))
	running.Wait()
	if !t.Failed() {
		tm.checkTheFeed()
		lead.expect(page.watch+page.review, `\+package syntax`) // the hook let the lock's holder through
		lead.expect("git show origin/agents:manual", `\Athe manual\nredone: `+note+`\n\z`)
		lead.expect("git log --format= --name-only ..origin/agents | sort", `\Alicence\nmanual\nmanual\n`+sharedFile+`\n\z`)
		claude.expect("git status --short", `\A\z`)
		codex.expect("git status --short", `\A\z`)
		tm.operator.expect("raftboard results claims/licence -o csv", regexp.QuoteMeta("pat said: "+answer))
		tm.operator.expect("raftboard results claims/manual -o csv", "redone: "+note)
		tm.operator.expect("raftboard claims --cancelled", `claims/dropped`)
		lead.expect(page.cleanUp+"git ls-remote --refs origin | wc -l", `(?m)^1\n\z`)
	}
}

// killTheLeader waits until one agent waits for a file and another for a person. It returns a living node's HTTP address.
func (tm *team) killTheLeader() string {
	board := tm.cluster.Client.Board(tm.board)
	check(tm.t, tm.cluster.Await(tm.ctx, patience, "no agents waited for the file and for an answer", func() bool {
		locks, _, _ := board.Locks(tm.ctx, &wirepb.LocksQuery{}, client.ReadOptions{})
		open, _, _ := board.Inbox(tm.ctx, client.InboxOptions{Questions: true})
		return len(locks.GetWaiting()) > 0 && len(open.GetRows()) > 0
	}))
	victim, err := tm.cluster.KillLeader(tm.ctx)
	check(tm.t, err)
	close(tm.failedOver)
	return tm.cluster.Nodes[(slices.Index(tm.cluster.Nodes, victim)+1)%3].HTTP
}

// until repeats a waiting call for as long as the wait merely ends, and returns the last group of the pattern.
func (a *agent) until(tool string, input object, pattern string) string {
	input["wait"] = 45
	for {
		if text := a.call(tool, input); !regexp.MustCompile(`(?m)^timeout`).MatchString(text) {
			return a.expect(text, pattern)
		}
	}
}

func (tm *team) lead(a *agent) {
	steer := func(action, key, note, want string) {
		a.must("bb_steer", object{"action": action, "keys": []string{key}, "note": note}, want)
	}
	a.must("bb_post", object{"items": plan()}, `posted 30 items`)
	a.await(tm.droppedHeld)
	steer("cancel", "claims/dropped", "We do not need it.", `(?s)cancelled 1 item.*ended 1 lease`)
	a.expect(a.review("claims/manual"), `\+the manual`)
	steer("retry", "claims/manual", note, `sent 1 item back`)
	a.until("bb_claims", object{"pattern": "claims/*"}, `29 done`)
	close(tm.finishing)
	steer("finish", "claims/*", "", `claims/\*`)
}

// oneItem is an agent that raftboard work has started. It knows only its prompt.
func (tm *team) oneItem(a *agent) { tm.work(a, a.prompt, "offered") }

// manyItems is a session that claims items until the lead finishes the queue.
func (tm *team) manyItems(a *agent) {
	for {
		text := a.call("bb_claim", object{"next": "claims/*", "wait": 45})
		if regexp.MustCompile(leaseLine).MatchString(text) {
			tm.work(a, text, "completed")
			continue
		}
		select {
		case <-tm.finishing:
			return
		default:
			a.expect(text, `(?m)^timeout`)
		}
	}
}

// inSandbox is Codex's shell.
func (a *agent) inSandbox(command string) string {
	return a.hostTool("exec_command", object{"cmd": command, "login": false, "yield_time_ms": 30000})
}

func (tm *team) work(a *agent, grant, outcome string) {
	lease, task := a.expect(grant, leaseLine), a.expect(grant, `(?m)^\s*Write the ([\w-]+)\.`) // a host may also list the subjects of commits
	result, file := "the "+task, object{"paths": []string{sharedFile}}
	switch task {
	case "dropped":
		a.expect(a.inSandbox("touch dropped && git status --short"), `\?\? dropped`)
		close(tm.droppedHeld)
		a.await(nil) // only its worker can end this agent, and the licence waits for that
	case "parser":
		a.must("bb_lock", file, `(?m)^locked 1 path until your claim of claims/parser ends`)
		close(tm.fileLocked)
		a.await(tm.failedOver)
		a.hostTool("Write", object{"file_path": a.inTree(sharedFile), "content": "package syntax\n"})
	case "lexer":
		a.await(tm.fileLocked)
		a.must("bb_lock", file, `(?ms)^held.*worker-1`)
		a.until("bb_lock", file, `(?m)^locked 1 path`)
	case "licence":
		const reply = `from pat.*\n\s*(?:@worker-2 )?(.*)`
		text := a.call("bb_send", object{"to": []string{"human"}, "text": question, "wait": 45})
		if strings.Contains(text, "No answer has come yet") {
			result = "pat said: " + a.until("bb_inbox", object{}, reply)
		} else {
			result = "pat said: " + a.expect(text, reply)
		}
		a.inSandbox("apply_patch <<'END'\n*** Begin Patch\n*** Add File: licence\n+MIT\n*** End Patch\nEND")
	case "manual":
		if strings.Contains(grant, note) {
			result = "redone: " + note
		}
		a.expect(a.inSandbox("echo '"+result+`' >>manual; touch "${RAFTBOARD_CHECKOUT:?}/astray"`), `astray.*(Read-only file system|Permission denied)`)
	}
	a.finish(lease, result, outcome)
}

func (tm *team) checkTheFeed() {
	t := tm.t
	watch, err := tm.cluster.Client.Board(tm.board).Watch(tm.ctx, client.WatchOptions{Patterns: []string{"**"}, FromRev: 1, NoFollow: true})
	check(t, err)
	defer watch.Close()
	history := map[string][]string{} // of each item
	firstClaim, completion := map[string]uint64{}, map[string]uint64{}
	var file []string
	for {
		message, err := watch.Next(tm.ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		check(t, err)
		if strings.Contains(message.Event.GetKey(), ".git/landing/") { // the line of items that wait to land
			continue
		}
		switch e := message.Event; e.GetKind() {
		case boardpb.Kind_KIND_LOCK:
			file = append(file, e.Author+" locks")
		case boardpb.Kind_KIND_UNLOCK:
			file = append(file, e.Holder+" unlocks")
		case boardpb.Kind_KIND_CLAIM, boardpb.Kind_KIND_RECLAIM:
			if history[e.Key] = append(history[e.Key], "claim"); firstClaim[e.Key] == 0 {
				firstClaim[e.Key] = e.Rev
			}
		case boardpb.Kind_KIND_COMPLETE:
			history[e.Key], completion[e.Key] = append(history[e.Key], "complete"), e.Rev
		case boardpb.Kind_KIND_CANCEL:
			history[e.Key] = append(history[e.Key], "taken from "+e.Holder)
		}
	}
	if got := strings.Join(file, ", "); got != "worker-1 locks, worker-1 unlocks, dan locks, dan unlocks" {
		t.Errorf("%s: %s", sharedFile, got)
	}
	for _, item := range plan() {
		want := map[string]string{"claims/dropped": "claim, taken from worker-2", "claims/manual": "claim, complete, claim, complete"}[item.Key]
		if want == "" {
			want = "claim, complete"
		}
		if got := strings.Join(history[item.Key], ", "); got != want {
			t.Errorf("%s: %s; want %s", item.Key, got, want)
		}
		for _, need := range item.Needs {
			if firstClaim[item.Key] < completion[need] {
				t.Errorf("%s was claimed before %s was done", item.Key, need)
			}
		}
	}
}
