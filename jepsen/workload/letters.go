package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// correspond lets three clients send each other messages and read their inboxes. When all have
// stopped sending, each reads what is left.
func correspond(ctx context.Context, e Env) error {
	const n = 3
	load, cancel := e.loading(ctx)
	defer cancel()
	var sending, reading sync.WaitGroup
	var all []*correspondent
	for i := range n {
		name := fmt.Sprintf("correspondent-%d", i+1)
		c, err := e.Cluster.Dial(name, i%len(e.Cluster.Nodes()))
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		all = append(all, &correspondent{env: e, name: name, b: c.Board(e.Board), dice: e.dice(-10 - i)})
	}
	for i, c := range all {
		others := []string{all[(i+1)%n].name, all[(i+2)%n].name}
		recipients := [][]string{others[:1], others[1:], others} // one, the other, or both
		sending.Go(func() {
			for rest(load, time.Duration(1+c.dice.Int64N(int64(e.pace(8*n))))) {
				c.send(ctx, recipients[c.dice.IntN(len(recipients))])
				c.read(ctx, time.Duration(c.dice.IntN(2))*time.Second)
			}
		})
	}
	sending.Wait()
	for _, c := range all {
		reading.Go(func() {
			const noWait = 0
			for {
				if empty := c.read(ctx, noWait); empty || !rest(ctx, 10*time.Millisecond) {
					return
				}
			}
		})
	}
	reading.Wait()
	return nil
}

type correspondent struct {
	env  Env
	name string
	b    *client.Board
	dice *rand.Rand
	sent int
}

func (c *correspondent) send(ctx context.Context, to []string) {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	c.sent++
	text := fmt.Sprintf("letter %d of %s", c.sent, c.name)
	_, _ = c.env.call(ctx, history.Op{Client: c.name, Kind: history.Send, Args: history.Args{Value: text}}, func(ctx context.Context) (*boardpb.Result, error) {
		return c.b.Send(ctx, client.Letter{To: to, Text: text})
	})
}

// read takes a page of the inbox and marks it as read. It reports whether the inbox was empty.
func (c *correspondent) read(ctx context.Context, wait time.Duration) (empty bool) {
	ctx, cancel := context.WithTimeout(ctx, wait+callPatience)
	defer cancel()
	const limit = 3
	rec := c.env.Log.Begin(history.Op{Client: c.name, Kind: history.Inbox, Board: c.env.Board, Args: history.Args{Limit: limit, Wait: wait}})
	got, at, err := c.b.Inbox(ctx, client.InboxOptions{Limit: limit, Wait: wait})
	page := history.Seen{Key: c.name}
	for _, row := range got.GetRows() {
		page.Items = append(page.Items, row.Message.GetContent())
		page.Versions = append(page.Versions, row.Message.GetSequence())
	}
	c.env.Log.End(rec, func(o *history.Op) {
		// look records the outcome of a read. An inbox has no entry and cannot be missing, so both of those arguments are nil.
		look(o, nil, at.Rev, at.NodeID, nil, err)
		o.Result.Seen = []history.Seen{page}
	})
	if len(page.Versions) == 0 {
		return err == nil
	}
	last := page.Versions[len(page.Versions)-1]
	_, _ = c.env.call(ctx, history.Op{Client: c.name, Kind: history.MarkRead, Args: history.Args{Message: last}}, func(ctx context.Context) (*boardpb.Result, error) {
		const throughRev = 0 // leaves the read position in the news as it is
		return c.b.MarkRead(ctx, last, throughRev)
	})
	return false
}
