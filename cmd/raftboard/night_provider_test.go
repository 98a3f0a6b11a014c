//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// nightPrompt is a line of a team's file, and names the item that it becomes.
type nightPrompt struct {
	team, night string
	row         int
}

func (p nightPrompt) String() string { return fmt.Sprintf("%s %s %d", p.team, p.night, p.row) }
func (p nightPrompt) key() string    { return fmt.Sprintf("claims/team-%s/%s/%d", p.team, p.night, p.row) }

// reaches tells whether p is the row of mark, or a later row of the same file. The provider waits for no single row,
// because a row that has failed may not run again before its budget is spent.
func (p nightPrompt) reaches(mark nightPrompt) bool {
	sameFile := p.team == mark.team && p.night == mark.night
	return sameFile && p.row >= mark.row
}

// The provider has no text for these rows of every file.
const (
	rowWithBadPrompt = 3  // it answers the first call with 400
	rowWithBadDraft  = 8  // it answers the second call with 400
	rowWithoutText   = 13 // it bills for the second call, but filters the answer
)

// nightCall is a line of the provider's bill.
type nightCall struct {
	prompt   nightPrompt
	step     string
	worker   string
	tokens   int
	answer   string // unique, and empty if it was never sent
	inFlight bool   // it was the last call of a slot whose worker was killed
}

// nightProvider is a scripted model that bills for its answers. An API key is a worker's name and a slot's number.
type nightProvider struct {
	sync.Mutex
	calls      int
	bill       []*nightCall
	lastOfSlot map[string]*nightCall
	statuses   map[int]int // how often it has refused with each
	killed     map[string]bool

	downAt       nightPrompt          // a second call that reaches this prompt begins an outage for its team
	downFor      string               // a team
	allDownAt    nightPrompt          // a second call that reaches this prompt begins an outage for both teams
	allDownCalls int                  // how many more calls that outage lasts
	killAt       map[nightPrompt]bool // the second call for these is billed, and hangs until its worker is killed
	victims      chan string          // the workers to kill
}

func (p *nightProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct{ Messages [1]struct{ Content string } }
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &request)
	}
	call := &nightCall{step: "draft"}
	text, isSecond := strings.CutPrefix(strings.TrimSpace(request.Messages[0].Content), "Improve this text: ")
	if isSecond {
		call.step = "improve"
	}
	if err == nil {
		_, err = fmt.Sscan(text, &call.prompt.team, &call.prompt.night, &call.prompt.row)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	slot := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	call.worker, _, _ = strings.Cut(slot, "/")
	if hangs := p.respond(w, slot, text, call); hangs {
		p.victims <- call.worker
		<-r.Context().Done()
	}
}

func (p *nightProvider) respond(w http.ResponseWriter, slot, text string, call *nightCall) (hangs bool) {
	p.Lock()
	defer p.Unlock()
	p.calls++
	p.lastOfSlot[slot] = call
	call.inFlight = p.killed[call.worker] // a job outlives its worker for a moment
	isSecond := call.step == "improve"
	if isSecond && call.prompt.reaches(p.downAt) {
		p.downAt, p.downFor = nightPrompt{}, call.prompt.team
	}
	if isSecond && call.prompt.reaches(p.allDownAt) {
		p.allDownAt, p.allDownCalls = nightPrompt{}, 25
	}
	if status, message := p.refusal(w.Header(), call); status != 0 {
		p.statuses[status]++
		http.Error(w, fmt.Sprintf("{\n  \"error\": %q\n}", message), status)
		return false
	}
	call.tokens = 9800 + len(p.bill)
	p.bill = append(p.bill, call)
	if isSecond && p.reachesKill(call.prompt) {
		return true
	}
	call.answer = fmt.Sprintf("%s #%d.", text, len(p.bill))
	content := fmt.Sprintf("%q", call.answer)
	if isSecond && call.prompt.row == rowWithoutText {
		content = `null,"refusal":"filtered"`
	}
	_, _ = fmt.Fprintf(w, `{"choices":[{"message":{"content":%s}}],"usage":{"total_tokens":%d}}`, content, call.tokens)
	return false
}

// reachesKill uses up one of the kills that prompt reaches.
func (p *nightProvider) reachesKill(prompt nightPrompt) bool {
	for ; prompt.row > 0; prompt.row-- {
		if p.killAt[prompt] {
			delete(p.killAt, prompt)
			return true
		}
	}
	return false
}

// refusal returns the status 0 for a call that the provider accepts.
func (p *nightProvider) refusal(header http.Header, call *nightCall) (status int, message string) {
	switch {
	case call.worker == "poor":
		header.Set("Retry-After", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
		return http.StatusTooManyRequests, "over quota"
	case p.allDownCalls > 0:
		p.allDownCalls--
		return http.StatusBadGateway, "no route"
	case p.downFor == call.prompt.team:
		return http.StatusServiceUnavailable, "overloaded"
	case p.calls%40 == 0:
		header.Set("Retry-After", "1")
		return http.StatusTooManyRequests, "too fast"
	case call.prompt.row == rowWithBadPrompt:
		return http.StatusBadRequest, "the prompt is too long: " + strings.Repeat("€", 1000) // the job must not cut inside a character
	case call.prompt.row == rowWithBadDraft && call.step == "improve":
		return http.StatusBadRequest, "the draft is not allowed"
	}
	return 0, ""
}

// noteKill marks the calls whose cost or answer a worker may take with it. A slot's earlier calls are not among them,
// because a job stores each step before it goes on.
func (p *nightProvider) noteKill(worker string) {
	p.Lock()
	defer p.Unlock()
	p.killed[worker] = true
	for _, call := range p.lastOfSlot {
		if call.worker == worker {
			call.inFlight = true
		}
	}
}

func (p *nightProvider) endOutage() {
	p.Lock()
	defer p.Unlock()
	p.downFor = ""
}

// billFor returns the billed calls of an item, oldest first.
func (p *nightProvider) billFor(key string) (calls []nightCall) {
	p.Lock()
	defer p.Unlock()
	for _, call := range p.bill {
		if call.prompt.key() == key {
			calls = append(calls, *call)
		}
	}
	return calls
}
