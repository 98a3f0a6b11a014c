package query

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/question"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A job can wait for other items, such as its children or a question to a person. This file lists the waits of an item, the
// items of a wait, the open questions, and the unfinished items that cancelled jobs have left behind.

// waitsPage collects one answer to a WaitsQuery.
type waitsPage struct {
	board *state.Board
	query *wirepb.WaitsQuery
	out   *wirepb.WaitsAnswer

	rows, bytes int
	last        string // the position of the last row, after which the next page goes on
}

func readWaits(b *state.Board, q *wirepb.WaitsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	p := &waitsPage{board: b, query: q, out: &wirepb.WaitsAnswer{}}
	var refused *boardpb.Result
	switch q.GetList() {
	case wirepb.WaitsQuery_LIST_ASKED:
		p.listAsked()
	case wirepb.WaitsQuery_LIST_LEFT:
		refused = p.listLeft()
	default:
		refused = p.listOfItem()
	}
	if refused == nil {
		answer.Answer = &wirepb.ReadResponse_Waits{Waits: p.out}
	}
	return refused
}

func (p *waitsPage) listOfItem() *boardpb.Result {
	b, q := p.board, p.query
	if refused := board.CheckStepsRead(b, q.GetKey(), q.GetGeneration(), nil); refused != nil {
		return board.Explain(refused)
	}
	switch q.List {
	case wirepb.WaitsQuery_LIST_ITEMS:
		w := b.JobWait(q.Key, q.Name)
		if w.GetName() == "" {
			list := hint.New("list its waits: {waits $key}", q.Key)
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: q.Key, Field: "name",
				Message: fmt.Sprintf("%s has no wait named %.256q", q.Key, q.Name), Hint: hint.Shell(list), HintWording: list}
		}
		readerIsJob := q.Generation > 0
		p.out.Waits = append(p.out.Waits, presentJobWait(b, w, readerIsJob))
		waitIsOver := w.State == boardpb.JobWait_STATE_OVER
		// The answer to a wait for any item is that one item.
		if first := b.FirstResult(w); first != nil {
			if first.Item > q.After {
				p.addItem(first, waitIsOver)
			}
			return nil
		}
		b.AwaitedItems(q.Key, q.Name, q.After, func(a *boardpb.Awaited) bool { return p.addItem(a, waitIsOver) })
	case wirepb.WaitsQuery_LIST_CHILDREN:
		// The children are stored like a wait with the name "".
		b.AwaitedItems(q.Key, "", q.After, func(child *boardpb.Awaited) bool { return p.addItem(child, itemAsItIsNow) })
	default:
		const readerIsJob = false
		p.out.Parents = question.Parents(b, q.Key)
		p.out.AskedOnce = b.AskedOnce(q.Key)
		p.out.Unawaited = question.WhyUnawaited(b, b.Lease(q.Key))
		b.JobWaits(q.Key, q.After, func(w *boardpb.JobWait) bool {
			if row := presentJobWait(b, w, readerIsJob); p.fits(w.Name, row) {
				p.out.Waits = append(p.out.Waits, row)
			}
			return p.out.Next == ""
		})
	}
	return nil
}

func (p *waitsPage) listAsked() {
	list := question.Awaited
	if p.query.All {
		list = question.Open
	}
	for a := range list(p.board, p.query.After) {
		if !p.addItem(a, itemAsItIsNow) {
			return
		}
	}
}

// listLeft lists the unfinished items that the jobs of cancelled items have left behind.
func (p *waitsPage) listLeft() *boardpb.Result {
	parents, why := state.ParsePattern(p.query.Key)
	if why != "" {
		return refusal.BadField("key", why, "name the cancelled items by a key or a pattern")
	}
	b := p.board
	from, _, _ := strings.Cut(p.query.After, " ") // After is "JOB ITEM"; see cursorOf
	prefix := parents.Prefix()
	b.PeekLeases(max(prefix, from), func(key string, l *boardpb.Lease) bool {
		isCancelledJob := l.Cancelled && parents.Match(key) && b.JobWait(key, "") != nil
		if isCancelledJob && b.Scope().Reaches(key) && !p.addLeftOf(strings.Clone(key)) {
			return false
		}
		return !parents.Literal() && strings.HasPrefix(key, prefix)
	})
	return nil
}

// addLeftOf adds the unfinished items that the job of the item key has posted as children or waited for. It adds each once,
// although an item may be a child and in several waits. The children are stored like a wait with the name "".
func (p *waitsPage) addLeftOf(key string) (takesMore bool) {
	b := p.board
	after := ""
	if item, resumes := strings.CutPrefix(p.query.After, key+" "); resumes {
		after = item
	}
	names := []string{""}
	b.JobWaits(key, "", func(w *boardpb.JobWait) bool { names = append(names, w.Name); return true })
	left := map[string]*boardpb.Awaited{}
	for _, name := range names {
		found := 0
		b.AwaitedItems(key, name, after, func(a *boardpb.Awaited) bool {
			if b.Lease(a.Item).Pending() && b.Scope().Reaches(a.Item) {
				left[a.Item] = cmp.Or(left[a.Item], a)
				found++
			}
			return found <= stepsPerPage // one more than a page holds, to learn whether another page follows
		})
	}
	for _, item := range slices.Sorted(maps.Keys(left)) {
		if !p.addItem(left[item], itemAsItIsNow) {
			return false
		}
	}
	return true
}

// cursorOf returns the position of a row, from which the next page goes on. In the list of what cancelled jobs have left, an item
// has a row for each job that waited for it, so the position includes that job's key.
func (p *waitsPage) cursorOf(a *boardpb.Awaited) string {
	if p.query.List == wirepb.WaitsQuery_LIST_LEFT {
		return a.Key + " " + a.Item
	}
	return a.Item
}

// fits tells whether a row fits on the page. If so, it counts the row, and otherwise it ends the page.
func (p *waitsPage) fits(id string, row proto.Message) bool {
	p.bytes += proto.Size(row)
	hasAllRows := p.rows == int(min(cmp.Or(p.query.Limit, stepsPerPage), stepsPerPage))
	if hasAllRows || p.rows > 0 && p.bytes > stepBytesPerPage {
		p.out.Next = p.last
		return false
	}
	p.rows++
	p.last = id
	return true
}

// itemAsItIsNow is a value for the parameter asRecorded of addItem.
const itemAsItIsNow = false

// addItem adds the row of an awaited item, and tells whether the page takes more. With asRecorded, the row shows the item as it
// was when the wait ended, and otherwise as it is now.
func (p *waitsPage) addItem(a *boardpb.Awaited, asRecorded bool) bool {
	b := p.board
	// Skip an item that the caller may not read. That never happens to the waiting job itself, whose wait would have been refused.
	if !b.Scope().Reaches(a.Item) {
		return true
	}
	row := &wirepb.AwaitedRow{Key: a.Item, Assignee: a.Assignee, Child: b.Awaited(a.Key, "", a.Item) != nil}
	if a.Key != "" && b.Scope().Reaches(a.Key) {
		row.Parent = a.Key
	}
	l := b.Lease(a.Item)
	row.Question = l.GetQuestion()
	if p.query.List == wirepb.WaitsQuery_LIST_ASKED && !question.IsAwaited(b, l) {
		row.Unawaited, row.Note = true, question.WhyUnawaited(b, l).GetMessage()
	}
	switch {
	// The statuses from MISSING on (missing, removed, wrong person) exist only in the wait's record, so they always come from
	// there.
	case asRecorded, a.Status >= boardpb.Awaited_STATUS_MISSING:
		row.Status, row.By, row.ResultRef, row.Reason = recordedStatus(a), a.By, a.ResultRef, lackOf(a)
	case a.Expected:
		row.Status = "expected"
	case !l.GetPosted():
		row.Status = "missing"
	case board.HandsOn(b, l):
		row.Status, row.By, row.ResultRef = "done", l.Owner, l.ResultRef
	case marktext.Standing(l) != "":
		row.Status, row.Reason = marktext.Standing(l), marktext.Cause(board.WithinScope(b, l))
	default:
		row.Status, row.Reason = l.Status().Word(), board.FailureOf(l)
	}
	if a.Status == boardpb.Awaited_STATUS_INVALIDATED && l.GetLineage().GetResultErased() {
		row.Reason = marktext.ResultErased
	}
	if p.query.WithoutDone && row.Status == "done" {
		return true
	}
	p.addValues(row, cmp.Or(a.InputRef, versionRef(a.Item, state.PostedVersion(l, b.Key(a.Item)))))
	if p.fits(p.cursorOf(a), row) {
		p.out.Items = append(p.out.Items, row)
	}
	return p.out.Next == ""
}

func (p *waitsPage) addValues(row *wirepb.AwaitedRow, inputRef string) {
	b := p.board
	version := func(text string) *boardpb.Entry {
		switch ref, _ := state.ParseRef(text); {
		case ref.Number == 0:
			return nil
		case p.query.WithoutValues:
			return b.HeaderAt(ref.Key, ref.Number)
		}
		return b.EntryByRef(text)
	}
	input, result := version(inputRef), version(row.ResultRef)
	row.Input, row.PostedWallMs = input.GetValue(), input.GetWallMs()
	if input != nil {
		row.InputRef, row.InputFiles = inputRef, uint32(len(input.Attachments))
	}
	switch {
	case row.ResultRef == "":
	case b.HeaderByRef(row.ResultRef).GetErased():
		row.Unreadable = "its result " + row.ResultRef + " was erased"
	case result == nil:
		row.Unreadable = "its result " + row.ResultRef + " has been deleted"
	case !b.Scope().Reaches(result.Key):
		row.Unreadable = "its result is under " + result.Key + ", which this token does not cover"
	default:
		row.Result, row.Attachments, row.ResultMark = result.Value, result.Attachments, markInItem(b, result)
	}
	if p.query.WithoutValues {
		row.Input, row.Result = nil, nil
	}
}
