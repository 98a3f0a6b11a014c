package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/examples/harness"
	boardpb "raftboard/fsm/pb"
)

// A count is one row of the final table. None depends on how fast the machine is.
type count struct {
	what      string
	got, want int
	orMore    bool // a count above want is right too
}

// evidence is what the board says once the run is over.
type evidence struct {
	feed     []*boardpb.Event
	verdicts map[string][]verdict // by the ref of the finding
	cites    []string             // the refs that the repaired summary cites
}

func (r *run) judge(ctx context.Context) (harness.Verdict, error) {
	e, err := gather(ctx, r.h)
	if err != nil {
		return harness.Verdict{}, err
	}
	right := true
	fmt.Printf("\n%-6s %5s  %s\n", "", "COUNT", "MUST BE")
	for _, c := range r.counts(e) {
		word, want := "ok", fmt.Sprint(c.want)
		if c.orMore {
			want += "+"
		}
		if c.got < c.want || c.got > c.want && !c.orMore {
			word, right = "FAILED", false
		}
		fmt.Printf("%-6s %5d  %7s  %s\n", word, c.got, want, c.what)
	}
	return harness.Verdict{Right: right, Text: fmt.Sprintf("the summary for %q cites %d of %d findings", r.query, len(e.cites), len(e.verdicts))}, nil
}

func gather(ctx context.Context, h *harness.Host) (*evidence, error) {
	summary, _, err := h.Board.Get(ctx, summaryKey, client.ReadOptions{})
	repaired := func(e *boardpb.Event) bool {
		return e.Kind == boardpb.Kind_KIND_COMPLETE && strings.HasPrefix(e.Key, toRepair)
	}
	if err = errors.Join(err, h.Await(ctx, "repaired the summary", repaired)); err != nil {
		return nil, err
	}
	e := &evidence{feed: h.Events(), verdicts: map[string][]verdict{}, cites: summary.GetEntry().GetCites()}
	// The verdict on the rumour is outdated, because the rumour has been invalidated since.
	for item, err := range h.Board.ResultsWithOutdated(ctx, toVerify+"*", client.ReadOptions{}) {
		var v verdict
		if err == nil {
			err = json.Unmarshal(item.GetResult(), &v)
		}
		if err != nil {
			return nil, err
		}
		e.verdicts[v.Ref] = append(e.verdicts[v.Ref], v)
	}
	return e, nil
}

func (r *run) counts(e *evidence) []count {
	const rumours = 1
	findings := e.refs(boardpb.Kind_KIND_APPEND, "findings/")
	confirmed, refuted := e.judgedOnce(findings)
	cited, _ := e.judgedOnce(e.cites)
	return []count{
		{what: "findings: the passages of the files, and the rumour", got: len(findings), want: len(r.passages) + rumours},
		{what: "items posted for the verifier", got: len(e.refs(boardpb.Kind_KIND_POST, toVerify)), want: len(findings)},
		{what: "completions of those items", got: len(e.refs(boardpb.Kind_KIND_COMPLETE, toVerify)), want: len(findings)},
		{what: "items taken over from a silent verifier", got: len(e.refs(boardpb.Kind_KIND_RECLAIM, toVerify)), want: 1, orMore: true},
		{what: "findings confirmed exactly once", got: confirmed, want: len(r.passages)},
		{what: "findings refuted exactly once", got: refuted, want: rumours},
		{what: "findings invalidated", got: len(e.refs(boardpb.Kind_KIND_INVALIDATE, "findings/")), want: rumours},
		{what: "repairs posted", got: len(e.refs(boardpb.Kind_KIND_POST, toRepair)), want: rumours},
		{what: "repairs completed", got: len(e.refs(boardpb.Kind_KIND_COMPLETE, toRepair)), want: rumours},
		{what: "flags on the summary at first", got: r.flags[0], want: 0},
		{what: "flags on the summary after the invalidation", got: r.flags[1], want: rumours},
		{what: "flags on the summary after the repair", got: r.flags[2], want: 0},
		{what: "citations of the repaired summary", got: len(e.cites), want: 1, orMore: true},
		{what: "citations that the verifier has confirmed", got: cited, want: len(e.cites)},
	}
}

// refs returns KEY@VERSION for each event of one kind whose key has the prefix.
func (e *evidence) refs(kind boardpb.Kind, prefix string) (refs []string) {
	for _, event := range e.feed {
		if event.GetKind() == kind && strings.HasPrefix(event.Key, prefix) {
			refs = append(refs, fmt.Sprintf("%s@%d", event.Key, event.Version))
		}
	}
	return refs
}

// judgedOnce counts the findings that have exactly one verdict.
func (e *evidence) judgedOnce(refs []string) (confirmed, refuted int) {
	for _, ref := range refs {
		switch verdicts := e.verdicts[strings.TrimPrefix(ref, "kv:")]; {
		case len(verdicts) != 1: // the finding counts as neither confirmed nor refuted
		case verdicts[0].Objection == "":
			confirmed++
		default:
			refuted++
		}
	}
	return confirmed, refuted
}
