//go:build hosts

package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// model is the scripted model of one seat. It runs the script once for each conversation.
type model struct {
	t      *testing.T
	ctx    context.Context
	abort  context.CancelFunc // ends the whole test
	script func(*agent)

	mu      sync.Mutex
	started int
	calls   map[string]*pendingCall // by id
	running sync.WaitGroup
}

// pendingCall is a call that the model has made. A host may send its result twice, and then gets the same next turn.
type pendingCall struct {
	agent *agent
	once  sync.Once
	next  turn
}

// agent is one conversation, as its script sees it.
type agent struct {
	model   *model
	prompt  string
	number  int
	steps   int
	latest  request
	turns   chan turn
	results chan request
}

// prompt starts a script, as do the prompts of the team page and of raftboard work.
// Hosts also ask the model for titles and the like, and get only its last words.
const prompt, leadsPrompt = "Follow the script.", "You lead a team"

var (
	isPrompt = regexp.MustCompile(prompt + "|" + leadsPrompt + "|" + leaseLine)
	callID   = regexp.MustCompile(`call_\d+x\d+x`)
)

// providerError stands in place of a tool in a turn that the provider refuses.
const providerError = "(error)"

func (m *model) serve() (url string) {
	server := httptest.NewServer(m)
	m.t.Cleanup(func() {
		server.Close()
		m.running.Wait()
	})
	return server.URL
}

func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var req request
	answer := apiAt(r.URL.Path)
	if answer == nil || json.NewDecoder(r.Body).Decode(&req) != nil {
		http.NotFound(w, r)
		return
	}
	var next turn
	if ids := callID.FindAllString(asJSON(req.conversation()), -1); len(ids) > 0 {
		next = m.resume(ids[len(ids)-1], req)
	} else if text := req.textAfter(""); isPrompt.MatchString(text) && (len(req.Tools) > len("[]") || req.Input != nil) {
		next = m.start(text, req)
	}
	if next.tool == providerError {
		http.Error(w, `{"error":{"type":"invalid_request_error","message":"no credit"}}`, http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	answer(w, next)
}

func (m *model) start(text string, req request) turn {
	m.mu.Lock()
	m.started++
	a := &agent{model: m, prompt: text, number: m.started, latest: req, turns: make(chan turn, 1), results: make(chan request, 1)}
	m.mu.Unlock()
	m.running.Go(func() {
		defer close(a.turns)
		m.script(a)
	})
	return <-a.turns
}

func (m *model) resume(id string, req request) turn {
	m.mu.Lock()
	call := m.calls[id]
	m.mu.Unlock()
	call.once.Do(func() {
		call.agent.results <- req
		call.next = <-call.agent.turns
	})
	return call.next
}

// hostTool calls a tool by the host's name for it.
func (a *agent) hostTool(name string, input object) string {
	m := a.model
	a.steps++
	id := fmt.Sprintf("call_%dx%dx", a.number, a.steps)
	m.mu.Lock()
	m.calls[id] = &pendingCall{agent: a}
	m.mu.Unlock()
	a.turns <- turn{id, name, input}
	select {
	case a.latest = <-a.results:
	case <-m.ctx.Done():
		runtime.Goexit()
	}
	answer := a.latest.textAfter(id)
	m.t.Logf("%s %.300s\n%.1000s", name, asJSON(input), answer)
	return answer
}

// call calls one of raftboard's tools, and fails unless the host has offered it.
func (a *agent) call(tool string, input object) string {
	name := "mcp__raftboard__" + tool
	if a.latest.Input != nil { // Codex lists no tools, and its JavaScript fails on an unknown one
		return a.hostTool(name, input)
	}
	offered := regexp.MustCompile(`"name":"(\w*raftboard_+` + tool + `)"`)
	if !offered.Match(a.latest.Tools) && strings.Contains(string(a.latest.Tools), `"ToolSearch"`) {
		a.hostTool("ToolSearch", object{"query": "select:" + name}) // Claude Code defers most tools
	}
	found := offered.FindSubmatch(a.latest.Tools)
	if found == nil {
		a.fail("the host does not offer %s", tool)
	}
	return a.hostTool(string(found[1]), input)
}

// must is call for an answer that has to match. It returns the last group of the pattern.
func (a *agent) must(tool string, input object, pattern string) string {
	return a.expect(a.call(tool, input), pattern)
}

func (a *agent) expect(text, pattern string) string {
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		a.fail("the model expected %s, but read:\n%s", pattern, text)
	}
	return found[len(found)-1]
}

// await lets the model think until something has happened.
func (a *agent) await(event <-chan struct{}) {
	select {
	case <-event:
	case <-a.model.ctx.Done():
		runtime.Goexit()
	}
}

func (a *agent) fail(format string, args ...any) {
	a.model.t.Errorf(format, args...)
	a.model.abort()
	runtime.Goexit()
}

const leaseLine = `(?m)^lease: (\S+)`

func (a *agent) complete(lease, result string) { a.finish(lease, result, "completed") }

func (a *agent) finish(lease, result, outcome string) {
	a.must("bb_finish", object{"lease": lease, "action": "complete", "content": result}, `(?m)^`+outcome)
}
