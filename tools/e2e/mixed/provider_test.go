//go:build wine

package mixed

import (
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
)

// A provider answers the paid step of each job. It holds calls back, so that the test chooses when a node dies,
// and so that the faster worker does not take all the items.
type provider struct {
	mu       sync.Mutex
	changed  *sync.Cond
	allowed  int // the calls after this many wait
	calls    int
	byText   map[string]int
	bySystem map[string]int
}

func newProvider() *provider {
	p := &provider{byText: map[string]int{}, bySystem: map[string]int{}}
	p.changed = sync.NewCond(&p.mu)
	return p
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, _ := io.ReadAll(r.Body)
	system := path.Base(r.URL.Path)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls++
	p.byText[string(text)]++
	p.bySystem[system]++
	p.changed.Broadcast()
	for number := p.calls; number > p.allowed || p.isAhead(system); {
		p.changed.Wait()
	}
	_, _ = io.WriteString(w, strings.ToUpper(string(text)))
}

func (p *provider) isAhead(system string) bool {
	if p.allowed >= itemCount {
		return false // the other worker may find nothing left to do
	}
	others := p.calls - p.bySystem[system]
	return p.bySystem[system] > others+5
}

func (p *provider) allow(calls int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.allowed = calls
	p.changed.Broadcast()
}

func (p *provider) reachedLimit() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls > p.allowed
}

func (p *provider) callsFor(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byText[text]
}
