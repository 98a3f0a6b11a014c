package attempts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker reports on each attempt: the end of its output, its progress, and counts such as tokens or cost. An item lists
// only its latest attempts. An attempt that has left that list is "unlisted", and its late counts still go to the budgets and
// the item's sums.

// Store records a well-formed report. It returns a refusal, or nil. If only the counts are refused, it stores the rest.
func Store(x *state.Txn, o *boardpb.AttemptReport) *boardpb.Result {
	refusal := store(x, o)
	if refusal == nil {
		x.ReplaceEstimates(o)
	}
	return refusal
}

func store(x *state.Txn, o *boardpb.AttemptReport) *boardpb.Result {
	l := x.Lease(o.Key)
	p := Find(l, o.Generation)
	unlisted := ownUnlisted(x, o.Key, o.Generation)
	if unlisted != nil && len(o.Counts) > 0 {
		return storeUnlisted(x, proto.CloneOf(unlisted), plainTotals(x, o))
	}
	switch {
	case p == nil:
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Message: fmt.Sprintf("%s lists no attempt with generation %d", o.Key, o.Generation),
			Hint: "stop reporting on it"}
	case p.Owner != state.Principal(x.Command().Actor):
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Message: fmt.Sprintf("generation %d of %s is an attempt of %s", o.Generation, o.Key, p.Owner),
			Hint: "report under the name that claimed the item"}
	}
	// Under a budget, the counts of each job come ahead of its ending, and the whole report follows. One write of the log will do.
	isRunning := p.EndedBy == boardpb.EndedBy_ENDED_BY_UNSPECIFIED
	if !isRunning || !x.WholeReportFollows() || countsAheadWriteLog(x) {
		storeLog(x, l, p, o)
	}
	return storeCounts(x, l, p, o)
}

func storeLog(x *state.Txn, l *boardpb.Lease, p *boardpb.Previous, o *boardpb.AttemptReport) {
	log := changedLog(x, l, p)
	x.NoteLogCovers(log, p.Loop)
	addOutput(x, log, o)
	if o.StdoutIsResult && p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED {
		log.StdoutIsResult = true
	}
	if log.StdoutIsResult {
		// The result has the standard output already, so the log keeps only the standard error, which false selects.
		log.Output = slices.Clone(attemptinfo.LogStream(log.Output, false))
	}
	if o.Progress != nil && *o.Progress != log.Progress {
		log.Progress, log.ProgressWallMs = *o.Progress, x.Wall()
		x.PlaceProgress(log)
	}
	if o.SharesKey != "" || len(o.Output) > 0 { // an attempt may share the log of another, until it reports output of its own
		log.SharesKey, log.SharesGeneration = o.SharesKey, o.SharesGeneration
	}
	log.Last, log.Rejected = log.Last || o.Last, log.Rejected || o.Rejected
	x.PutAttemptLog(log)
	noteShared(x, o)
}

// noteShared records in the log that a report links to, which may be of another loop, that it is also about the report's item.
func noteShared(x *state.Txn, o *boardpb.AttemptReport) {
	if o.SharesKey == "" || linksLeaveSharedLog(x) {
		return
	}
	l := x.Lease(o.SharesKey)
	p := Find(l, o.SharesGeneration)
	if p.GetOwner() != state.Principal(x.Command().Actor) {
		return
	}
	// Most links are within a batch that the log covers already, and copying the log for each would be slow.
	if covered, problem := state.ParsePattern(x.AttemptLog(l.Key, p.Generation).GetCovers()); problem == "" && covered.Match(o.Key) {
		return
	}
	log := changedLog(x, l, p)
	x.NoteLogCovers(log, p.Loop)
	state.NoteLogShared(log, o.Key)
	x.PutAttemptLog(log)
}

// Find returns the attempt of a generation if the lease lists it, or nil.
func Find(l *boardpb.Lease, generation uint64) *boardpb.Previous {
	for _, p := range Listed(l) {
		if p.Generation == generation {
			return p
		}
	}
	return nil
}

// changedLog returns the record of an attempt for this commit to change.
func changedLog(x *state.Txn, l *boardpb.Lease, p *boardpb.Previous) *boardpb.AttemptLog {
	log := proto.CloneOf(x.AttemptLog(l.Key, p.Generation))
	if log == nil {
		log = Derived(x, l, p)
	}
	log.WallMs = x.Wall()
	return log
}

// addOutput adds to the log the part of a report's output that it lacks, since reports may overlap.
func addOutput(x *state.Txn, log *boardpb.AttemptLog, o *boardpb.AttemptReport) {
	var fresh []*boardpb.Output
	for _, piece := range o.Output {
		printed := &log.StderrBytes
		if piece.GetStdout() {
			printed = &log.StdoutBytes
		}
		if attemptinfo.OutputEnd(piece) > *printed {
			fresh = append(fresh, attemptinfo.OutputFrom(piece, *printed))
			*printed = attemptinfo.OutputEnd(piece)
			log.PrintedWallMs = max(log.PrintedWallMs, log.BeganWallMs, x.Wall()-o.QuietMs)
		}
	}
	if len(o.Output) == 0 && o.QuietMs > 0 && !redrawsCountAsSilence(x) { // the job has only redrawn a progress bar
		log.PrintedWallMs = max(log.PrintedWallMs, log.BeganWallMs, x.Wall()-o.QuietMs)
	}
	if len(fresh) > 0 && x.Settings().GetKeepLogs() {
		log.Output = attemptinfo.AppendLog(log.Output, fresh...)
	}
}

func storeCounts(x *state.Txn, l *boardpb.Lease, p *boardpb.Previous, o *boardpb.AttemptReport) *boardpb.Result {
	if len(o.Counts) == 0 {
		return nil
	}
	totals := plainTotals(x, o)
	if refusal := checkTotals(totals); refusal != nil {
		return refusal
	}
	old := x.ItemCounts(o.Key)
	if hasTotals(old, o.Generation, totals) && !sameCountsAreStoredAgain(x) {
		return nil
	}
	item, refusal := changedCounts(old, l, o.Counts)
	if refusal != nil {
		return refusal
	}
	attemptsBefore := len(item.Attempts)
	values := valuesOf(item, o.Generation) // adds an entry if this attempt has none
	for _, c := range totals {
		i := slices.Index(item.Names, c.Name)
		isNewName := i >= len(old.GetNames())
		isNewAttempt := len(item.Attempts) > attemptsBefore
		isFirstReport := (isNewName || isNewAttempt) && values[i] == 0
		values[i] = x.Spend(o.Key, p, c, values[i], isFirstReport)
	}
	if !zeroCountsGoUnnoted(x) {
		noteZeros(item, o)
	}
	x.PutItemCounts(item)
	return nil
}

// hasTotals tells whether an attempt has reported exactly these totals before. A stored 0 may also mean that it has reported nothing.
func hasTotals(item *boardpb.ItemCounts, generation uint64, totals []*boardpb.Count) bool {
	values := countsOfAttempt(item, generation).GetValues()
	return !slices.ContainsFunc(totals, func(c *boardpb.Count) bool {
		i := slices.Index(item.GetNames(), c.Name)
		isStored := i >= 0 && i < len(values) && values[i] != 0
		return !isStored || values[i] != c.Value
	})
}

// noteZeros lets a budget tell a job that cost nothing from one that has not said what it cost.
func noteZeros(item *boardpb.ItemCounts, o *boardpb.AttemptReport) {
	for _, c := range o.Counts {
		if c.Value == 0 {
			countsOfAttempt(item, o.Generation).ReportedZeros |= 1 << slices.Index(item.Names, c.Name)
		}
	}
}

// changedCounts copies the counts of an item for this commit to change, with room for the names of fresh ones.
// It adds up the counts of all attempts that the lease no longer lists under generation 0.
func changedCounts(old *boardpb.ItemCounts, l *boardpb.Lease, fresh []*boardpb.Count) (*boardpb.ItemCounts, *boardpb.Result) {
	item := &boardpb.ItemCounts{Key: strings.Clone(l.Key), Names: slices.Clone(old.GetNames())}
	for _, c := range fresh {
		if !slices.Contains(item.Names, c.Name) {
			item.Names = append(item.Names, c.Name)
		}
	}
	if len(item.Names) > boardpb.MaxCountNames {
		return nil, tooManyNames(item.Key, len(item.Names), "use the names that it has: "+strings.Join(old.GetNames(), ", "))
	}
	for _, a := range old.GetAttempts() {
		generation := Find(l, a.Generation).GetGeneration() // 0 if the attempt is unlisted
		values := valuesOf(item, generation)
		for i, n := range a.Values {
			values[i] += n
		}
		if listed := countsOfAttempt(item, a.Generation); listed != nil {
			listed.Added, listed.ReportedZeros = a.Added, a.ReportedZeros
		}
	}
	return item, nil
}

// storeUnlisted takes the counts of an attempt that only the budgets and the sums still care about.
func storeUnlisted(x *state.Txn, log *boardpb.AttemptLog, counts []*boardpb.Count) *boardpb.Result {
	if refusal := checkTotals(counts); refusal != nil {
		return refusal
	}
	a := log.Unlisted
	// p stands in for the attempt's record, which the item no longer has.
	p := &boardpb.Previous{EndedBy: boardpb.EndedBy_ENDED_BY_FAILED, EndedWallMs: log.WallMs}
	if a.Completed {
		p.EndedBy = boardpb.EndedBy_ENDED_BY_COMPLETED
	}
	known := len(a.Counts)
	index := func(name string) int {
		return slices.IndexFunc(a.Counts, func(c *boardpb.Count) bool { return c.Name == name })
	}
	for _, c := range counts {
		if index(c.Name) < 0 {
			a.Counts = append(a.Counts, &boardpb.Count{Name: c.Name})
		}
	}
	if len(a.Counts) > boardpb.MaxCountNames {
		return tooManyNames(log.Key, len(a.Counts), "use the names that it had")
	}
	var item *boardpb.ItemCounts // nil if the attempt's item is gone
	if l := x.Lease(log.Key); l.GetPosted() && a.PostedPos != 0 && a.PostedPos == l.PostedPos {
		var refusal *boardpb.Result
		if item, refusal = changedCounts(x.ItemCounts(log.Key), l, counts); refusal != nil {
			return refusal
		}
	}
	for _, c := range counts {
		i := index(c.Name)
		before := a.Counts[i].Value
		isFirstReport := i >= known && before == 0
		a.Counts[i].Value = x.Spend(log.Key, p, c, before, isFirstReport)
		if item != nil {
			// Generation 0 holds the sums of all unlisted attempts.
			sum := &valuesOf(item, 0)[slices.Index(item.Names, c.Name)]
			*sum = max(0, *sum+(a.Counts[i].Value-before))
		}
	}
	if item != nil {
		x.PutItemCounts(item)
	}
	x.PutAttemptLog(log)
	return nil
}

func tooManyNames(key string, n int, hint string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "counts", Got: uint64(n), Limit: boardpb.MaxCountNames,
		Message: fmt.Sprintf("counts: %s would have %d names, and an item has at most %d", key, n, boardpb.MaxCountNames), Hint: hint}
}

// valuesOf returns the counts of a generation, which it adds if need be.
func valuesOf(item *boardpb.ItemCounts, generation uint64) []float64 {
	at, found := slices.BinarySearchFunc(item.Attempts, generation, func(a *boardpb.AttemptCounts, g uint64) int { return cmp.Compare(a.Generation, g) })
	if !found {
		item.Attempts = slices.Insert(item.Attempts, at, &boardpb.AttemptCounts{Generation: generation, Values: make([]float64, len(item.Names))})
	}
	return item.Attempts[at].Values
}

// RiderOf returns what to store of the report that is attached to a command. The sender marks it as the last because it expects the
// command to end the attempt. RiderOf clears that mark for an attempt that is still under review, whose log goes on.
func RiderOf(s *state.State, c *boardpb.Command, attached *boardpb.Report) *boardpb.Report {
	rider := attached
	for i, a := range rider.Attempts {
		if a.GetLast() && s.UnderReview(c.Board, a.Key, a.Generation) {
			if rider == attached {
				rider = proto.CloneOf(rider)
			}
			rider.Attempts[i].Last = false
		}
	}
	return rider
}
