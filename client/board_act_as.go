package client

import (
	"cmp"
	"strconv"
	"sync"
)

// As returns a handle of the same board that acts under another name, as if Config.As were that name.
// Where credentials are checked, only an operator may do so. The nodes refuse the calls of an invalid name.
//
// Each name has its own connections, which last until Client.Close. Asking for a name again reuses them.
func (b *Board) As(name string) *Board {
	c := cmp.Or(b.c.parent, b.c).named(name)
	other, incarnation := c.Board(b.name), b.Incarnation()
	// The other name's handle may belong to another incarnation of the board, as after a restore. Use b's incarnation then.
	if bound := other.Incarnation(); bound != "" && incarnation != "" && bound != incarnation {
		other = c.BoardOf(b.name, incarnation)
	}
	other.learned(incarnation, b.Rev())
	return other
}

// named returns the client for a name. A session belongs to one principal, so names cannot share one.
func (c *Client) named(name string) *Client {
	cfg := c.cfg
	cfg.FindNodes = c.knownNodes // the configured nodes may be gone by now
	// The node checks the name, so any text must be made fit for a header. An empty header would mean the default name.
	quoted := strconv.QuoteToASCII(name)
	cfg.As = cmp.Or(quoted[1:len(quoted)-1], quoted)
	if cfg.As == c.cfg.As {
		return c
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.names[name]; known != nil {
		return known
	}
	child := newClient(cfg)
	child.parent = c
	// The new client is closed from the start if c is closed, if it cannot be opened, or if c runs inside a node. Such a client
	// serves one caller of the HTTP gateway, and has no endpoints to dial.
	if c.closed || c.node != nil || child.open() != nil {
		child.closed, child.routes = true, &router{c: child, closed: true}
		child.cancel()
		return child
	}
	if c.names == nil {
		c.names = map[string]*Client{}
	}
	c.names[name] = child
	return child
}

// closeNames closes the clients of Board.As. The client is closed, so no more are added.
func (c *Client) closeNames() {
	var closing sync.WaitGroup
	for _, child := range c.names {
		closing.Go(func() { _ = child.Close() }) // it fails only for a connection that is closed already
	}
	closing.Wait()
}
