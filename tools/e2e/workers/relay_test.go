//go:build workers

package workers

import (
	"bytes"
	"net"
	"sync"
	"testing"
)

// A relay passes connections on to a node, and can keep the node's answers from some of them.
type relay struct {
	mu   sync.Mutex
	text []byte
	deaf map[net.Conn]bool
}

type relayPort struct {
	net.Listener
	*relay
}

func (r *relay) listen(t *testing.T) *relayPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return &relayPort{l, r}
}

func (p *relayPort) serve(addr string) {
	for caller, err := p.Accept(); err == nil; caller, err = p.Accept() {
		node, err := net.Dial("tcp", addr)
		if err != nil {
			_ = caller.Close()
			continue
		}
		go p.pass(caller, node, func(request []byte) bool {
			if p.text != nil && bytes.Contains(request, p.text) {
				p.deaf[caller] = true
			}
			return true
		})
		go p.pass(node, caller, func([]byte) bool { return !p.deaf[caller] })
	}
}

func (r *relay) pass(from, to net.Conn, allows func([]byte) bool) {
	data := make([]byte, 64<<10)
	for n, err := from.Read(data); err == nil; n, err = from.Read(data) {
		r.mu.Lock()
		allowed := allows(data[:n])
		r.mu.Unlock()
		if allowed {
			_, _ = to.Write(data[:n])
		}
	}
	_ = to.Close()
}

func (r *relay) swallowAnswersTo(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text, r.deaf = []byte(text), map[net.Conn]bool{}
}

// cut closes the connections that have lost answers, and counts them.
func (r *relay) cut() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text = nil
	for conn := range r.deaf {
		_ = conn.Close()
	}
	return len(r.deaf)
}
