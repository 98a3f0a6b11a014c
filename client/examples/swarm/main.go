// Command swarm counts the lines of many files with several members, who share a table.
//
// The parts of the work are items of the board, so each has one holder. The counts stand in a shared
// file that everybody edits and nobody overwrites unseen, and who has nothing to do waits until another
// has written. On the way the leader of the three nodes is killed, and a member in the middle of its
// part: another one takes the part over. member.go is all that a member is.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/examples/harness"
	boardpb "raftboard/fsm/pb"
)

const parts = 24

func main() { harness.Main(harness.Example{Name: "swarm", Member: member, Host: host}) }

// member takes part in the count. One that is told to hang never finishes its first part.
func member(ctx context.Context, board *client.Board, args []string) error {
	dir, hangs := args[0], len(args) > 1
	return share(ctx, board, func(ctx context.Context, p part) (int, error) {
		if hangs {
			<-ctx.Done()
			return 0, ctx.Err()
		}
		return harness.Lines(dir, func(n int, _ string) bool { return n%p.Of == p.N })
	})
}

func host(ctx context.Context, h *harness.Host) (v harness.Verdict, err error) {
	if _, err := h.Board.CreateFile(ctx, table, "", client.FileOptions{}); err != nil {
		return v, err
	}
	var items []*boardpb.Item
	for n := range parts {
		value, err := json.Marshal(part{N: n, Of: parts})
		if err != nil {
			return v, err
		}
		items = append(items, &boardpb.Item{Key: fmt.Sprintf("claims/part-%d", n+1), Value: value})
	}
	if _, err := h.Board.PostAll(ctx, items, client.PostAllOptions{}); err != nil {
		return v, err
	}
	if err := h.Start("dan", h.Dir, "hangs"); err != nil {
		return v, err
	}
	if err := h.Await(ctx, "claimed a part", did("dan", boardpb.Kind_KIND_CLAIM)); err != nil {
		return v, err
	}
	for _, name := range []string{"ann", "ben", "cleo"} {
		if err := h.Start(name, h.Dir); err != nil {
			return v, err
		}
	}
	if err := h.Await(ctx, "finished a part", did("", boardpb.Kind_KIND_COMPLETE)); err != nil {
		return v, err
	}
	h.Kill("dan")
	if err := h.KillLeader(ctx); err != nil {
		return v, err
	}
	if err := h.Join(ctx); err != nil {
		return v, err
	}
	return judge(ctx, h)
}

// did matches events of a kind, by one member or by anybody.
func did(name string, kind boardpb.Kind) func(*boardpb.Event) bool {
	return func(e *boardpb.Event) bool { return e.Kind == kind && (name == "" || e.Author == name) }
}

// judge compares the sum of the table with a count made alone.
func judge(ctx context.Context, h *harness.Host) (v harness.Verdict, err error) {
	alone, err := harness.Lines(h.Dir, func(int, string) bool { return true })
	if err != nil {
		return v, err
	}
	seen, err := h.Board.ViewFile(ctx, table)
	if err != nil {
		return v, err
	}
	_, sum, _ := strings.Cut(string(seen.Value), "sum ")
	sum = strings.TrimSpace(sum)
	return harness.Verdict{Right: sum == fmt.Sprint(alone), Text: fmt.Sprintf("%s lines in %d parts; counted alone %d", sum, parts, alone)}, nil
}
