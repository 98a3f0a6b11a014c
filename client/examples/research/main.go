// Command research lets scouts, a verifier and a writer work on a directory of text files through one board.
//
// Each scout appends quotes from the files as findings, and a gossip adds a made-up quote, the rumour. A trigger posts an item
// for each finding, and the verifier checks the finding against its file. The writer searches the findings, and cites the best
// hits in a summary. The rumour is among them. A reviewer then invalidates the rumour over MCP, which flags the summary.
// A second trigger posts an item to repair the summary. The leader and the verifier are killed on the way.
// members.go has the whole code of the agents, and counts.go judges the run by what the board has recorded.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"

	"raftboard/client"
	"raftboard/client/examples/harness"
	boardpb "raftboard/fsm/pb"
)

const (
	scouts      = 3
	allFindings = "findings/*"
	toVerify    = "claims/verify/"
	toRepair    = "claims/repair/"
	summaryKey  = "draft"
)

func main() {
	harness.Main(harness.Example{Name: "research", Member: member, Host: host, Dir: "docs"})
}

// run is one piece of research. Its methods are the stages.
type run struct {
	h        *harness.Host
	passages []passage // what the host finds when it reads the files alone
	rumour   string
	query    string
	flags    []int // for each look at the summary, how many invalidated findings it rested on
}

func host(ctx context.Context, h *harness.Host) (harness.Verdict, error) {
	r := &run{h: h}
	for _, stage := range []func(context.Context) error{r.prepare, r.scout, r.summarize, r.review, r.repair} {
		if err := stage(ctx); err != nil {
			return harness.Verdict{}, err
		}
	}
	return r.judge(ctx)
}

func (r *run) prepare(ctx context.Context) error {
	var skipped []error
	r.passages, skipped = survey(os.DirFS(r.h.Dir))
	for _, why := range skipped {
		r.h.Say("host", "leaves out "+why.Error())
	}
	if len(r.passages) == 0 {
		return fmt.Errorf("no file below %s has a paragraph of text: name another directory with --dir", r.h.Dir)
	}
	topic := commonestWord(r.passages)
	r.rumour, r.query = fmt.Sprintf("The %s is obsolete.", topic), "obsolete "+topic
	fmt.Println("\n# Each finding gets an item for the verifier, and each invalidated one gets an item for the editor.")
	if err := r.h.Run(ctx, "trigger", "add", "verify", "--on", allFindings, "--post", toVerify); err != nil {
		return err
	}
	return r.h.Run(ctx, "trigger", "add", "repair", "--on", allFindings, "--post", toRepair, "--event", "invalidated")
}

func (r *run) scout(ctx context.Context) error {
	fmt.Println("\n# The scouts quote the files, and the gossip makes a quote up. The verifier dies with an item in its hands.")
	err := errors.Join(r.h.Start("verifier1", "hang"), r.h.Start("gossip", "gossip", r.rumour, r.passages[0].source))
	for n := range scouts {
		err = errors.Join(err, r.h.Start(fmt.Sprint("scout", n+1), "scout", r.h.Dir, strconv.Itoa(n)))
	}
	if err != nil {
		return err
	}
	if err := r.h.Await(ctx, "began to verify", func(e *boardpb.Event) bool { return e.Kind == boardpb.Kind_KIND_CLAIM }); err != nil {
		return err
	}
	r.h.Kill("verifier1")
	if err := r.h.KillLeader(ctx); err != nil {
		return err
	}
	return r.h.Join(ctx)
}

func (r *run) summarize(ctx context.Context) error {
	fmt.Println("\n# A new verifier finds every item waiting. The writer does not wait for it, and cites the best hits.")
	if err := errors.Join(r.h.Start("verifier2", "verify", r.h.Dir), r.h.Start("writer", "write", r.query)); err != nil {
		return err
	}
	if err := r.h.Run(ctx, "search", r.query, "--in", allFindings, "--limit", "3"); err != nil {
		return err
	}
	if err := r.h.Join(ctx); err != nil {
		return err
	}
	return r.noteFlags(ctx)
}

func (r *run) review(ctx context.Context) error {
	fmt.Println("\n# A reviewer invalidates over MCP what the verifier has refuted. That flags the summary.")
	for item, err := range r.h.Board.Results(ctx, toVerify+"*", client.ReadOptions{}) {
		var v verdict
		if err == nil {
			err = json.Unmarshal(item.GetResult(), &v)
		}
		if err == nil && v.Objection != "" {
			err = invalidateOverMCP(ctx, r.h, v.Ref, v.Objection)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(r.noteFlags(ctx), r.h.Run(ctx, "trace", summaryKey))
}

// repair starts the editor. If the editor ran earlier, it could mend the summary before the host has seen the flag.
func (r *run) repair(ctx context.Context) error {
	fmt.Println("\n# The invalidation has posted an item, for which the editor writes the summary again.")
	if err := r.h.Start("editor", "repair", r.query); err != nil {
		return err
	}
	if err := r.h.Join(ctx); err != nil {
		return err
	}
	return errors.Join(r.noteFlags(ctx), r.h.Run(ctx, "trace", summaryKey))
}

func (r *run) noteFlags(ctx context.Context) error {
	summary, _, err := r.h.Board.Get(ctx, summaryKey, client.ReadOptions{})
	r.flags = append(r.flags, len(summary.GetMark().GetRestsOn()))
	return err
}
