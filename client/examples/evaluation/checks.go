package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/examples/harness"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// evidence is what the board says once the run is over.
type evidence struct {
	done, cancelled []*wirepb.ItemResult
	score           score
	feed            []*boardpb.Event
}

// judge prints each check. None of them depends on how fast the machine is.
func judge(ctx context.Context, h *harness.Host) (harness.Verdict, error) {
	e, err := gather(ctx, h)
	if err != nil {
		return harness.Verdict{}, err
	}
	fmt.Println()
	right := true
	for _, check := range []func() (bool, string){e.counts, e.cancellations, e.attempts, e.pause, e.rate, e.report} {
		word := "ok"
		holds, text := check()
		if !holds {
			word, right = "FAILED", false
		}
		fmt.Printf("%-12s %s\n", word, text)
	}
	return harness.Verdict{Right: right, Text: fmt.Sprintf("%d of %d answers are correct", e.score.Correct, e.score.Answered)}, nil
}

func gather(ctx context.Context, h *harness.Host) (*evidence, error) {
	reported := func(e *boardpb.Event) bool { return e.Kind == boardpb.Kind_KIND_COMPLETE && e.Key == reportKey }
	if err := h.Await(ctx, "finished the report", reported); err != nil {
		return nil, err
	}
	e := &evidence{feed: h.Events()}
	for page, err := range h.Board.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: "claims/**", Unfinished: true}, client.ReadOptions{}) {
		if err != nil {
			return nil, err
		}
		for _, item := range page.GetItems() {
			switch {
			case item.Key == reportKey:
				if err := json.Unmarshal(item.Result, &e.score); err != nil {
					return nil, fmt.Errorf("the result of the report: %w", err)
				}
			case item.Status == boardpb.ItemStatus_ITEM_STATUS_DONE:
				e.done = append(e.done, item)
			case item.Status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
				e.cancelled = append(e.cancelled, item)
			}
		}
	}
	return e, nil
}

// perPrompt counts the matching events for each prompt, and for all.
func (e *evidence) perPrompt(matches func(*boardpb.Event) bool) (counts map[string]int, total int) {
	counts = map[string]int{}
	for _, event := range e.feed {
		if isPrompt(event) && matches(event) {
			counts[event.Key]++
			total++
		}
	}
	return counts, total
}

func isPrompt(e *boardpb.Event) bool {
	return strings.HasPrefix(e.Key, strings.TrimSuffix(allPrompts, "**")) && e.Key != allPrompts
}

func isGrant(e *boardpb.Event) bool {
	return e.Kind == boardpb.Kind_KIND_CLAIM || e.Kind == boardpb.Kind_KIND_RECLAIM
}

// isOfAttempt tells whether an event shows work under a lease.
func isOfAttempt(e *boardpb.Event) bool { return e.Kind != boardpb.Kind_KIND_READ && e.Generation > 0 }

func is(kind boardpb.Kind) func(*boardpb.Event) bool {
	return func(e *boardpb.Event) bool { return e.Kind == kind }
}

func (e *evidence) counts() (bool, string) {
	done, cancelled := len(e.done), len(e.cancelled)
	_, completions := e.perPrompt(is(boardpb.Kind_KIND_COMPLETE))
	return done+cancelled == prompts && completions == done,
		fmt.Sprintf("%d done + %d cancelled = %d prompts, and the feed has %d completions", done, cancelled, done+cancelled, completions)
}

func (e *evidence) cancellations() (bool, string) {
	completions, _ := e.perPrompt(is(boardpb.Kind_KIND_COMPLETE))
	_, cancels := e.perPrompt(is(boardpb.Kind_KIND_CANCEL))
	withResult := 0
	for _, item := range e.cancelled {
		if len(item.Result) > 0 || item.ResultRef != "" || completions[item.Key] > 0 {
			withResult++
		}
	}
	return cancels > 0 && cancels == len(e.cancelled) && withResult == 0, fmt.Sprintf("%d of %d cancelled prompts have a result", withResult, cancels)
}

// attempts checks that an answer of 429 uses up no attempt. A worker releases the prompt after a 429.
// So the board must count no more attempts at a prompt than the prompt had grants without a release.
func (e *evidence) attempts() (bool, string) {
	grants, _ := e.perPrompt(isGrant)
	releases, postponed := e.perPrompt(is(boardpb.Kind_KIND_RELEASE))
	used := 0
	for _, item := range e.done {
		unreleased := grants[item.Key] - releases[item.Key]
		used += max(0, int(item.Attempts)-unreleased)
	}
	return postponed > 0 && used == 0, fmt.Sprintf("%d answers of 429 used %d attempts", postponed, used)
}

// pause checks that no prompt started while the queue was paused.
func (e *evidence) pause() (bool, string) {
	var paused, resumed *boardpb.Event
	for _, event := range e.feed {
		switch {
		case event.Kind != boardpb.Kind_KIND_QUEUE_SET: // only changes of the queue's rule matter
		case strings.HasPrefix(event.Reason, "paused"):
			paused = event
		case paused != nil && resumed == nil:
			resumed = event
		}
	}
	if resumed == nil {
		return false, "the feed shows no pause"
	}
	_, during := e.perPrompt(func(e *boardpb.Event) bool { return isGrant(e) && e.Rev > paused.Rev && e.Rev < resumed.Rev })
	return during == 0, fmt.Sprintf("%d prompts started during the pause of %.1f s", during, float64(resumed.WallMs-paused.WallMs)/1000)
}

// rate checks that no more than perSecond prompts started within any second.
func (e *evidence) rate() (bool, string) {
	// window has the times, in milliseconds, of the grants within the second up to the current event.
	var window []int64
	most := 0
	for _, event := range e.feed {
		if !isPrompt(event) || !isGrant(event) {
			continue
		}
		window = append(window, event.TMs)
		for event.TMs-window[0] >= 1000 {
			window = window[1:]
		}
		most = max(most, len(window))
	}
	return most <= perSecond, fmt.Sprintf("at most %d prompts started within any second", most)
}

// report checks that the report started once, after the last prompt had ended, and that it counted every answer.
func (e *evidence) report() (bool, string) {
	starts, later := 0, 0
	for _, event := range e.feed {
		switch {
		case event.Key == reportKey && isGrant(event):
			starts++
		case starts > 0 && isPrompt(event) && isOfAttempt(event):
			later++
		}
	}
	if starts != 1 || later > 0 {
		return false, fmt.Sprintf("the report started %d times, and %d prompts started or ended after its first start", starts, later)
	}
	return e.score.Answered == len(e.done), fmt.Sprintf("the report started once, after the last prompt had ended, and counts %d answers", e.score.Answered)
}
