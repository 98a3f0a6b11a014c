package workload

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// In the workload "rework", every job of a tree posts two more. The first of those is then completed, and the second waits for
// its own two. So a tree grows until a person cancels it. This file has both sides.

// wideRoot is how many further children every second root has. One commit cannot cancel so many.
const wideRoot = 200

func rootOf(tree int64) string { return fmt.Sprintf("trees/%d", tree) }

// growAndCancel posts a root, lets its tree grow, and cancels that. The input of a tree's item is its number of further children.
func (p *person) growAndCancel(ctx context.Context, round int) {
	root, further := rootOf(int64(round)), 0
	if round%2 == 0 {
		further = wideRoot
	}
	p.run.newest.Store(int64(round))
	p.run.forks.Store(0)
	if !p.post(ctx, root, fmt.Append(nil, further)) {
		return
	}
	enough := 1 + p.dice.Int64N(8)
	p.until(ctx, func(context.Context) bool { return p.run.forks.Load() >= enough })
	for items := (&boardpb.Selection{Pattern: root}); items != nil; {
		cancel := &boardpb.CancelItems{Items: items, Children: true, Reason: "it has grown enough"}
		res := p.insist(ctx, history.Cancel, root, &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: cancel}})
		items = nil
		if res.GetKey() != "" {
			items = &boardpb.Selection{Pattern: root, From: res.Key, UpToRev: res.Version}
		}
	}
}

// runBranch runs the job of an item of a tree.
func (w *reworkWorker) runBranch(ctx context.Context, lease *client.Lease) {
	key, me := lease.Key(), attemptHolder{w.loop, lease.For()}
	further, _ := strconv.Atoi(string(lease.Value())) // all inputs are numbers
	// The further children are posted first and claimed last, so a cancel comes to the growing part only in a later step.
	var children []*boardpb.Item
	for i := range further {
		children = append(children, &boardpb.Item{Key: fmt.Sprintf("%s-%d", key, i), Value: []byte("0"), Priority: proto.Uint32(9)})
	}
	goesOn, waits := key+"-a", key+"-b"
	children = append(children, &boardpb.Item{Key: goesOn, Value: []byte("0")}, &boardpb.Item{Key: waits, Value: []byte("0")})
	w.pause(ctx) // a cancel may come before the post
	if !w.postChildren(ctx, me, children) {
		return
	}
	if !strings.HasSuffix(key, "-a") {
		w.sendWait(ctx, me, &boardpb.WaitFor{Name: childrenWait, Items: []string{goesOn, waits}})
	} else if w.complete(ctx, lease, []byte("true")) && strings.HasPrefix(key, rootOf(w.run.newest.Load())+"-") {
		w.run.forks.Add(1)
	}
}
