package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// stuckCauses sorts the items on which somebody must act. They may be prerequisites from another queue.
type stuckCauses struct {
	outdated                               []*boardpb.Lease // or invalidated, or moot
	parked, lackingInput                   []string         // the second are among the first
	cancelled, blocked, postedFromOutdated []string
	forgotten                              []string
	ownParked                              uint64 // all parked items of the worker's pattern, listed or not
	stranded                               *wirepb.Stranded
}

func stuckCausesOf(queue *wirepb.QueueAnswer) stuckCauses {
	c := stuckCauses{ownParked: queue.Counts.Parked, stranded: queue.Stranded}
	for _, item := range queue.Parked {
		switch status := item.Status(); {
		case lineage.IsForgotten(item):
			c.forgotten = append(c.forgotten, item.Key)
		case marktext.Standing(item) != "":
			c.outdated = append(c.outdated, item)
		case status == boardpb.ItemStatus_ITEM_STATUS_PARKED:
			c.parked = append(c.parked, item.Key)
		case status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
			c.cancelled = append(c.cancelled, item.Key)
		case item.Lineage.GetHeldUpBy() != "":
			c.postedFromOutdated = append(c.postedFromOutdated, item.Key)
		default:
			c.blocked = append(c.blocked, item.Key)
		}
		if marktext.LacksInput(item) {
			c.lackingInput = append(c.lackingInput, item.Key)
		}
	}
	return c
}

// explainStuck says what keeps a queue from finishing, and what to do about each kind of cause.
func (a adviser) explainStuck(pattern state.Pattern, queue *wirepb.QueueAnswer) *wirepb.StuckAdvice {
	causes := stuckCausesOf(queue)
	out := &wirepb.StuckAdvice{Message: stuckMessage(a.Pattern, queue, causes)}
	if a.Language == wirepb.AdviceQuery_LANGUAGE_PYTHON {
		out.HintWordings = causes.pythonHints()
	} else {
		out.HintWordings = causes.hints(pattern)
	}
	if causes.stranded != nil {
		out.HintWordings = append(out.HintWordings, hint.New(
			"start a worker on Linux, or attach the files under other names; {why $key} shows the names", cmp.Or(causes.stranded.Key, "KEY")))
	}
	var texts []string
	for _, wording := range out.HintWordings {
		texts = append(texts, a.Text(wording))
	}
	out.Hint = strings.Join(texts, "; ")
	return out
}

func stuckMessage(pattern string, queue *wirepb.QueueAnswer, c stuckCauses) string {
	var parts []string
	if c.ownParked+queue.Stuck > 0 {
		how := "stuck"
		if hasParked := len(c.parked) > 0 || c.ownParked > 0; hasParked && len(c.parked) == len(queue.Parked) {
			how = "blocked by a parked item"
		}
		parts = append(parts, fmt.Sprintf("the remaining items of %s cannot succeed: %d parked, %d %s", pattern, c.ownParked, queue.Stuck, how))
	}
	if c.stranded != nil {
		parts = append(parts, advice.Stranded(c.stranded))
	}
	return strings.Join(parts, "; ")
}

// hints gives the next steps as commands or routes.
func (c stuckCauses) hints(pattern state.Pattern) (hints []*boardpb.Wording) {
	if len(c.outdated) > 0 {
		hints = append(hints, hint.New("$key is outdated", c.outdated[0].Key), marktext.Remedy(c.outdated[0]))
	}
	if len(c.forgotten) > 0 {
		hints = append(hints, hint.New("$key was forgotten by its job", c.forgotten[0]), hint.New(marktext.ForgottenAdvice))
	}
	if len(c.parked) > 0 || c.ownParked > 0 {
		hints = append(hints, c.parkedHints(pattern)...)
	}
	if len(c.lackingInput) > 0 {
		hints = append(hints, hint.New("to run $key without the input that it lacks: {accept $key}", c.lackingInput[0]))
	}
	if len(c.cancelled) > 0 {
		key := "KEY" // not the worker's pattern, which would also match items that are meant to stay cancelled
		if len(c.cancelled) == 1 {
			key = c.cancelled[0]
		}
		hints = append(hints, hint.New("to bring a cancelled item back: {retry-cancelled $key}; to give up those that need it: {cancel-dependents $key}", key))
	}
	if waiting := slices.Concat(c.blocked, c.postedFromOutdated); len(waiting) > 0 {
		hints = append(hints, hint.New("{why $key} shows what it waits for in vain", waiting[0]))
	}
	return hints
}

func (c stuckCauses) parkedHints(pattern state.Pattern) []*boardpb.Wording {
	all := pattern.String()
	if someAreElsewhere := slices.ContainsFunc(c.parked, func(key string) bool { return !pattern.Match(key) }); someAreElsewhere {
		all = "PATTERN" // no known pattern matches them all, so the user must fill one in
		if len(c.parked) == 1 && c.ownParked == 0 {
			all = c.parked[0]
		}
	}
	retry := hint.New("fix the cause, run {retry-all $pattern} (the poster or an operator may), and start work again", all)
	if len(c.parked) == 1 && c.ownParked <= 1 {
		retry = hint.New("fix the cause, run {retry $key} (the poster or an operator may), and start work again", c.parked[0])
	}
	return []*boardpb.Wording{retry, hint.New("{claims-parked $pattern} lists the parked items", all)}
}

// pythonHints gives the next steps as methods of the Python client.
func (c stuckCauses) pythonHints() (hints []*boardpb.Wording) {
	var outdated []string
	withdrawn := slices.Clone(c.postedFromOutdated)
	for _, item := range c.outdated {
		if marktext.Standing(item) == marktext.WordOutdated && !marktext.IsMoot(item) {
			outdated = append(outdated, item.Key)
		} else {
			withdrawn = append(withdrawn, item.Key)
		}
	}
	advise := func(keys []string, template string) {
		if len(keys) > 0 {
			hints = append(hints, hint.New(template, strings.Join(keys, ", ")))
		}
	}
	advise(c.parked, "fix the cause, and put $keys back with board.retry")
	advise(c.lackingInput, "let $keys run without the missing input with board.accept_items")
	advise(c.cancelled, `put $keys back with board.retry(status="cancelled"), or give up what needs it with board.cancel(dependents=True)`)
	advise(c.blocked, "post the items that $keys comes after, or say with board.finish_queue that none will come")
	advise(outdated, "redo $keys with board.retry(outdated=True), or use it as it is with board.accept_items")
	advise(c.forgotten, "let a job post $keys again, or change what waits for it with board.edit, or cancel that; its job has forgotten it")
	advise(withdrawn, "use $keys as it is with board.accept_items, or cancel what is stuck; it came from withdrawn work")
	return hints
}
