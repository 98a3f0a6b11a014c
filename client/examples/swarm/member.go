package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"raftboard/client"
)

// table is the shared file with the count of every part, and at last their sum.
const table = "/shared_memory/count.txt"

// silence is how long a member may not be heard of, until it counts as gone and its part is free: longer
// than an election, or the living would lose theirs too.
const silence = 4 * time.Second

// part is the value of an item: every Of-th file, from the N-th on.
type part struct{ N, Of int }

// work counts a part.
type work func(context.Context, part) (int, error)

// share counts together with others, part by part, and returns when the table has its sum. Who was not
// heard of for too long, in a pause perhaps, has lost its loop and begins again with another.
func share(ctx context.Context, board *client.Board, count work) error {
	err := client.ErrLoopEnded
	for errors.Is(err, client.ErrLoopEnded) {
		err = shareInLoop(ctx, board, count)
	}
	return err
}

func shareInLoop(ctx context.Context, board *client.Board, count work) error {
	loop, err := board.OpenLoop(ctx, client.LoopOptions{TTL: silence})
	if err != nil {
		return err
	}
	defer loop.Close(context.WithoutCancel(ctx))
	if _, err := loop.StartMember(ctx, "", true); err != nil {
		return err
	}
	for {
		lease, _, err := loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{Duration: silence})
		if err != nil && !errors.Is(err, client.ErrTimeout) { // ErrTimeout: no part is free
			return err
		}
		if lease != nil {
			if err := one(loop, lease, count); err != nil {
				return err
			}
			continue
		}
		seen, err := loop.ViewFile(ctx, table)
		if err != nil {
			return err
		}
		if strings.Contains(string(seen.Value), "sum ") {
			_, err := loop.EndMember(ctx, "", "completed")
			return err
		}
		// Others have the parts that are left. Wait until one of them writes, or until nobody is at work,
		// because whoever had the last part is gone: then it is free.
		if _, err := loop.WaitForNews(ctx, client.MaxWait, table); err != nil && !errors.Is(err, client.ErrTimeout) {
			return err
		}
	}
}

// one counts a part, enters it into the table, and hands it in.
func one(loop *client.Loop, lease *client.Lease, count work) error {
	ctx := lease.Context() // it ends when the part is lost to another
	var p part
	if err := json.Unmarshal(lease.Value(), &p); err != nil {
		return err
	}
	lines, err := count(ctx, p)
	if err == nil {
		err = write(ctx, loop, lease, lines, p.Of)
	}
	if err == nil {
		_, err = lease.Complete(ctx, fmt.Append(nil, lines), "")
	}
	if errors.Is(context.Cause(ctx), client.ErrLost) {
		return nil // we were too slow, and another has the part
	}
	return err
}

// write changes the table as a person would: look, change, write. If another wrote in between, the
// error is ErrNotSeen and nothing was written: look again.
func write(ctx context.Context, loop *client.Loop, lease *client.Lease, lines, parts int) error {
	for {
		seen, err := loop.ViewFile(ctx, table)
		if err != nil {
			return err
		}
		text := enter(string(seen.Value), lease.Key(), lines, parts)
		_, err = loop.CreateFile(ctx, table, text, client.FileOptions{Fence: lease.For()})
		if !errors.Is(err, client.ErrNotSeen) {
			return err
		}
	}
}

// enter adds the count of a part to the table, and the sum when no part is missing.
func enter(text, key string, lines, parts int) string {
	if !strings.Contains(text, key+" ") {
		text += fmt.Sprintln(key, lines)
	}
	sum, rows := 0, 0
	for row := range strings.Lines(text) {
		var name string
		var n int
		if _, err := fmt.Sscan(row, &name, &n); err == nil && name != "sum" {
			sum, rows = sum+n, rows+1
		}
	}
	if rows == parts && !strings.Contains(text, "sum ") {
		text += fmt.Sprintln("sum", sum)
	}
	return text
}
