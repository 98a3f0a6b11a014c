package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// modelJob is what the walk has seen the job of one item do.
type modelJob struct {
	children  []string
	last      map[string]uint64 // by child: the newest generation that has posted it
	waits     map[string]*modelWait
	mayGoBack bool // a wait that it had read has begun anew, or may, since the board was last settled
}

// modelWait works out the items of a wait from the commands and the leases alone.
type modelWait struct {
	op          *boardpb.WaitFor
	items       map[string]bool
	others      map[string]uint64 // the children of other jobs when it began, with their places in the order of posting
	open        []string          // the patterns that do not stand for children
	answer      map[string]string // by key, once it is over
	isRead      bool              // a later run has got the answer
	isUsed      bool              // the job has stored something since
	isMended    bool              // an item that it lacks was retried or answered, or was done while the job was parked
	isRetried   bool              // so was the job, which has not got the answer since
	isWithdrawn bool              // a result in its answer is not good any more
	isPartial   bool              // the job has asked for partial results
}

func (w *waitWalk) job(key string) *modelJob {
	if w.jobs[key] == nil {
		w.jobs[key] = &modelJob{waits: map[string]*modelWait{}, last: map[string]uint64{}}
	}
	return w.jobs[key]
}

// check runs after each log entry.
func (w *waitWalk) check(before *state.Board, c *boardpb.Command, got *boardpb.Result) {
	b, items := w.board(), postedItems(w.board())
	if got.Outcome == boardpb.Outcome_OUTCOME_OK {
		w.learn(c, postedItems(before))
	}
	for key, l := range items {
		if before.Lease(key).GetPostedPos() != l.PostedPos {
			w.asked[key] = l.Assignee
		}
		w.results[key] = append(w.results[key], string(b.EntryByRef(l.ResultRef).GetValue()))
		isGranted := l.Status().Word() == "held" && before.Lease(key).GetGeneration() != l.Generation
		if isGranted && l.Question && c.GetClaim().GetKey() != key {
			w.t.Fatalf("%v has given a worker the question %s", c, key)
		}
	}
	for key, job := range w.jobs {
		if b.JobWait(key, "") == nil {
			w.checkForgotten(before, key, items, job, c)
			delete(w.jobs, key)
			continue
		}
		if b.JobWait(key, "").Retired { // it is done, so it keeps nothing from being removed
			job.mayGoBack = true
			continue
		}
		w.followRewind(before, key, job)
		for _, child := range job.children {
			if items[child] == nil {
				w.t.Fatalf("the child %s of %s was removed", child, key)
			}
		}
		for _, m := range job.waits {
			w.checkWait(m, before, items)
		}
	}
	if !b.Unsettled() {
		for key, values := range w.results {
			w.results[key] = values[len(values)-1:]
		}
		w.checkNoCircle(items)
	}
}

// followRewind lets a job forget waits and children, but only if one of its answers is withdrawn.
func (w *waitWalk) followRewind(before *state.Board, key string, job *modelJob) {
	b := w.board()
	for name := range job.waits {
		if stored := b.JobWait(key, name); stored != nil && stored.AnsweredGeneration == 0 && before.JobWait(key, name).GetAnsweredGeneration() > 0 {
			job.mayGoBack = true
		}
	}
	had := len(job.waits) + len(job.children)
	maps.DeleteFunc(job.waits, func(name string, _ *modelWait) bool { return b.JobWait(key, name) == nil })
	job.children = slices.DeleteFunc(job.children, func(child string) bool { return b.Awaited(key, "", child) == nil })
	if len(job.waits)+len(job.children) < had && !job.mayGoBack {
		w.t.Fatalf("%s has forgotten a wait or a child", key)
	}
	job.mayGoBack = job.mayGoBack && b.Unsettled()
}

// checkRoom runs after each log entry, and so after each part of a follow-up. The records of waits may have grown only if the
// board's cap and the memory budget had room for that in their reserves.
func (w *waitWalk) checkRoom(before *state.Board, c *boardpb.Command) {
	const neverRefused = 3000 // what else the entry may have added
	b, v := w.board(), w.fsm.View()
	if bytesOfWaits(b) <= bytesOfWaits(before) {
		return
	}
	limit, budget := b.Settings().GetMaxBoardBytes(), state.BudgetOf(v.Cluster())
	if live := b.Head().LiveBytes; live > limit+limit/state.ResultsReserve+neverRefused {
		w.t.Fatalf("%v has let waits grow on a board of %d bytes, whose cap is %d", c, live, limit)
	}
	if used := v.MemoryUsed() - machineOf(w.fsm).state.ExemptMemory(); used > budget.Bytes+budget.Reserve()+neverRefused {
		w.t.Fatalf("%v has let waits grow on a cluster of %d bytes, whose budget is %d", c, used, budget.Bytes)
	}
}

// bytesOfWaits rises with the room that waits have or are promised for their items. Its price for a record is a little too low.
func bytesOfWaits(b *state.Board) (bytes uint64) {
	b.AllAwaited("", func(a *boardpb.Awaited) bool {
		if a.Name != "" {
			bytes += max(a.PaidBytes, uint64(512+len(a.Reason)))
		}
		return true
	})
	if b.Unsettled() {
		_ = b.Export(func(r *boardpb.SnapshotRecord) error { bytes += r.GetFollowUp().GetOwedBytes(); return nil })
	}
	return bytes
}

func (w *waitWalk) learn(c *boardpb.Command, items map[string]*boardpb.Lease) {
	if o := c.GetEnqueue(); o.GetChildren() {
		for _, item := range o.Items {
			w.learnChild(o.Fence, item, items[item.Key])
		}
	}
	if o := c.GetRepeatChildren(); o != nil {
		w.job(o.Key).last[o.Items[0]] = o.Generation
	}
	if o := c.GetStoreSteps(); o != nil {
		for _, m := range w.job(o.Key).waits {
			m.isUsed = m.isRead
		}
	}
	if o := c.GetFail(); o.GetFailedWait() != "" && w.jobs[o.Key] != nil {
		for _, m := range w.jobs[o.Key].waits {
			m.isUsed = m.isUsed && m.isPartial
		}
	}
	o := c.GetWaitFor()
	if o == nil {
		return
	}
	job := w.job(o.Key)
	m := cmp.Or(job.waits[o.Name], &modelWait{op: o, items: map[string]bool{}, others: maps.Clone(w.marked)})
	if job.waits[o.Name] = m; m.answer != nil {
		m.isRead, m.isRetried, m.isPartial = true, false, m.isPartial || o.Partial
		return
	}
	wasOpen := m.open
	m.open = nil
	for _, entry := range o.Items {
		named := []string{entry}
		if strings.Contains(entry, "*") {
			named = slices.DeleteFunc(slices.Clone(job.children), func(child string) bool { return !patternMatches(entry, child) })
		}
		if strings.Contains(entry, "*") {
			w.checkNoneIsSuperseded(o, named)
		}
		if len(named) == 0 {
			m.open = append(m.open, entry)
		}
		if len(named) > 0 && slices.Contains(wasOpen, entry) {
			w.dropUnfound(m, entry)
		}
		for _, key := range named {
			m.items[key] = true
		}
	}
	m.takeIn(items)
}

// dropUnfound is for a pattern that has come to stand for children since its wait was interrupted. The board keeps the
// items that it had found by then, and looks for no others.
func (w *waitWalk) dropUnfound(m *modelWait, pattern string) {
	maps.DeleteFunc(m.items, func(key string, _ bool) bool {
		return patternMatches(pattern, key) && w.board().Awaited(m.op.Key, m.op.Name, key) == nil
	})
}

// learnChild expects that a child has yet to run, with what was posted. old is the item that had its key, or nil.
func (w *waitWalk) learnChild(parent *boardpb.LeaseRef, item *boardpb.Item, old *boardpb.Lease) {
	b, l := w.board(), w.board().Lease(item.Key)
	input := b.EntryByRef(fmt.Sprint(l.Key, "@", l.PostedVersion)).GetValue()
	isAsPosted := string(input) == string(item.Value) && l.Assignee == item.Assignee && slices.Equal(l.Needs, item.Needs)
	if !l.Pending() || !isAsPosted || b.JobWait(l.Key, "") != nil {
		w.t.Fatalf("%v was posted, and the board has %v with %s", item, l, input)
	}
	if old.GetPostedPos() == l.PostedPos {
		if w.seen["redone"]++; w.parents[l.Key] != parent.Key {
			w.t.Fatalf("%s has redone %v, which was not its child", parent.Key, old)
		}
		w.asked[l.Key] = item.Assignee
		delete(w.jobs, l.Key)
	}
	job := w.job(parent.Key)
	job.children = append(job.children, l.Key)
	job.last[l.Key] = parent.Generation
	w.marked[l.Key], w.parents[l.Key] = l.PostedPos, parent.Key
}

// checkNoneIsSuperseded looks at the children of a pattern for which a wait has begun.
func (w *waitWalk) checkNoneIsSuperseded(o *boardpb.WaitFor, children []string) {
	job := w.job(o.Key)
	for _, child := range children {
		wasTaken := slices.ContainsFunc(slices.Collect(maps.Values(job.waits)), func(m *modelWait) bool { return m.answer[child] != "" })
		isNewer := func(other string) bool { return job.last[other] > job.last[child] }
		if job.last[child] < o.Generation && !wasTaken && slices.ContainsFunc(children, isNewer) {
			w.t.Fatalf("%v covers %s, and the child that has replaced it", o, child)
		}
	}
}

func (m *modelWait) takeIn(items map[string]*boardpb.Lease) {
	for key, l := range items {
		isLeftOut := key == m.op.Key || m.others[key] == l.PostedPos
		if !isLeftOut && slices.ContainsFunc(m.open, func(pattern string) bool { return patternMatches(pattern, key) }) {
			m.items[key] = true
		}
	}
}

// checkForgotten allows a job to lose its waits only when it would lose its steps.
func (w *waitWalk) checkForgotten(before *state.Board, key string, items map[string]*boardpb.Lease, job *modelJob, c *boardpb.Command) {
	old, l := before.Lease(key), items[key]
	isOver := l == nil || l.Status().Word() == "done"
	if isOver || len(job.waits)+len(job.children) == 0 {
		return
	}
	isEdited := old.PostedVersion != l.PostedVersion || !slices.Equal(old.Needs, l.Needs)
	mayHaveNewInputs := len(l.Needs)+len(l.After) > 0 && (old.Generation != l.Generation || c.GetRetryItems().GetDependents())
	wasStopped := old.Status().Word() == "held" && old.State != l.State && l.Previous[0].Stopped
	startsAfresh := c.GetRetryItems().GetForgetSteps() || wasStopped || old.Status().Word() == "done"
	// A retry reaches the jobs behind its items through follow-ups, which any later entry may carry out.
	lostAnInput := isRedoneAfter(items, slices.Concat(l.Needs, l.After), before.JobWait(key, "").GetInputsRev())
	if !isEdited && !mayHaveNewInputs && !startsAfresh && !lostAnInput {
		w.t.Fatalf("%v has made %s lose its waits", c, l.Key)
	}
}

// isRedoneAfter tells whether an item that one of the patterns matches was retried, or has got a new result, after a rev.
func isRedoneAfter(items map[string]*boardpb.Lease, patterns []string, rev uint64) bool {
	for key, l := range items {
		hasNewResult := l.Status().Word() == "done" && lineage.StatusRev(l) > rev
		if (hasNewResult || l.Retried.GetRev() > rev) && slices.ContainsFunc(patterns, func(pattern string) bool { return patternMatches(pattern, key) }) {
			return true
		}
	}
	return false
}

func (m *modelWait) noteRetries(before *state.Board, items map[string]*boardpb.Lease) {
	if m.answer != nil && !before.Lease(m.op.Key).Pending() && items[m.op.Key].Pending() {
		m.isRetried = true
	}
	for key, answer := range m.answer {
		wasRetried := !before.Lease(key).Pending() && items[key].Pending()
		hasStopped := m.isRetried || !before.Lease(m.op.Key).Pending()
		cameLate := items[key].Status().Word() == "done" && (hasStopped || items[key].Question)
		isLacking := !strings.HasPrefix(answer, "STATUS_DONE")
		changedUnread := !m.isRead && before.Lease(key).Status() != items[key].Status()
		if isLacking && (wasRetried || cameLate || changedUnread) {
			m.isMended = true
		}
		if !isLacking && lineage.StandingOf(items[key]) != lineage.Good {
			m.isWithdrawn = true
		}
	}
}

func (w *waitWalk) checkWait(m *modelWait, before *state.Board, items map[string]*boardpb.Lease) {
	b, l := w.board(), items[m.op.Key]
	stored := b.JobWait(m.op.Key, m.op.Name)
	m.noteRetries(before, items)
	if stored.State == boardpb.JobWait_STATE_OVER && w.job(m.op.Key).mayGoBack { // its records may be partly dropped
		return
	}
	if stored.State == boardpb.JobWait_STATE_OVER {
		w.checkAnswer(m, stored)
		return
	}
	if m.answer != nil {
		needsMending := m.isPartial || m.isUsed
		isRepeated := m.isRetried && !needsMending || m.isMended
		if w.seen["reopened"]++; !isRepeated && !m.isWithdrawn && l.Retried == nil {
			w.t.Fatalf("the answer of %v was withdrawn", stored)
		}
		*m = modelWait{op: m.op, items: m.items, others: m.others, open: m.open}
	}
	if l.Wait != m.op.Name {
		return
	}
	m.takeIn(items)
	hasPending := slices.ContainsFunc(slices.Collect(maps.Keys(m.items)), func(key string) bool {
		return items[key].Pending() || lineage.IsOutdated(items[key]) || b.Awaited(m.op.Key, m.op.Name, key).GetExpected()
	})
	hasTimer := l.FreeTMs > 0
	isLost := !m.op.Sleep && !hasPending || m.op.TimeoutMs != nil && !hasTimer
	if isLost && !b.Unsettled() {
		w.t.Fatalf("nothing will wake %v from %v", l, stored)
	}
}

func (w *waitWalk) checkAnswer(m *modelWait, stored *boardpb.JobWait) {
	b, answer := w.board(), map[string]string{}
	b.AwaitedItems(stored.Key, stored.Name, "", func(a *boardpb.Awaited) bool {
		result := string(b.EntryByRef(a.ResultRef).GetValue())
		answer[a.Item] = fmt.Sprintf("%v by %s: %s from %s", a.Status, a.By, result, b.EntryByRef(a.InputRef).GetValue())
		w.checkFilesOf(a.ResultRef)
		if m.answer == nil && len(stored.Circle) == 0 {
			w.checkNewRow(a, stored, result)
		}
		if a.ResultRef != "" && a.ResultRef != b.Lease(a.Item).GetResultRef() {
			w.seen["replaced result"]++
		}
		return true
	})
	if m.answer == nil {
		m.answer = answer
		isComplete := stored.Pending == 0 && len(stored.Circle) == 0
		for key := range m.items {
			if answer[key] == "" && isComplete && !w.isReportedAsRemoved(m, key) {
				w.t.Fatalf("%v has left out %s", stored, key)
			}
		}
		if stored.Sleep && stored.UntilTMs > b.T() {
			w.t.Fatalf("%v has ended early", stored)
		}
	}
	if !maps.Equal(m.answer, answer) {
		w.t.Fatalf("the answer of %v was %v, and is %v", stored, m.answer, answer)
	}
}

func (w *waitWalk) checkFilesOf(ref string) {
	for _, file := range w.board().EntryByRef(ref).GetAttachments() {
		isStored := false
		for stored := range w.fsm.View().StoredFiles() {
			isStored = isStored || stored.Sha256 == file.Sha256
		}
		if w.seen["file"]++; !isStored {
			w.t.Fatalf("the store has given up the file of %s, which a wait keeps", ref)
		}
	}
}

// isReportedAsRemoved covers an item that retention took while the wait was still looking for its items.
func (w *waitWalk) isReportedAsRemoved(m *modelWait, key string) bool {
	return !w.board().Lease(key).GetPosted() && slices.ContainsFunc(m.open, func(pattern string) bool {
		return patternMatches(pattern, key) && w.board().Awaited(m.op.Key, m.op.Name, pattern) != nil // only a pattern that has failed gets a record
	})
}

func (w *waitWalk) checkNewRow(a *boardpb.Awaited, stored *boardpb.JobWait, result string) {
	w.seen[a.Status.String()]++
	isDone, timeIsUp := a.Status == boardpb.Awaited_STATUS_DONE, stored.UntilTMs > 0 && stored.UntilTMs <= w.board().T()
	switch {
	case !isDone && stored.Pending+stored.Failed == 0:
		w.t.Fatalf("%v is silent about %v", stored, a)
	case a.Status == boardpb.Awaited_STATUS_UNSPECIFIED && !timeIsUp:
		w.t.Fatalf("%v has not waited for %v", stored, a)
	case isDone && (a.ResultRef == "" || !slices.Contains(w.results[a.Item], result)):
		w.t.Fatalf("%v has the result %q, and its item had %q", a, result, w.results[a.Item])
	case isDone && a.By != cmp.Or(w.asked[a.Item], a.By):
		w.t.Fatalf("%s was asked, and %v counts", w.asked[a.Item], a)
	}
}

// checkNoCircle ends the items that wait for nothing, over and over, and expects that none is left.
func (w *waitWalk) checkNoCircle(items map[string]*boardpb.Lease) {
	left := maps.Clone(items)
	maps.DeleteFunc(left, func(_ string, l *boardpb.Lease) bool { return !l.Pending() })
	canEnd := func(key string, l *boardpb.Lease) bool {
		waitsFor := slices.DeleteFunc(slices.Clone(l.Needs), func(need string) bool { return !state.IsPrerequisite(items[need], l) })
		waitsFor = append(waitsFor, l.After...)
		if l.Wait != "" {
			waitsFor = slices.AppendSeq(waitsFor, maps.Keys(w.jobs[key].waits[l.Wait].items))
		}
		return !slices.ContainsFunc(waitsFor, func(other string) bool { return left[other] != nil })
	}
	for len(left) > 0 {
		n := len(left)
		if maps.DeleteFunc(left, canEnd); len(left) == n {
			w.t.Fatalf("these wait for each other: %v", left)
		}
	}
}
