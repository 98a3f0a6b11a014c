package board

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// recall rebuilds an answer from what was kept of it, the command, which is the same
// again, and the values at the versions named, as far as they are retained.
func recall(x *state.Txn, k *boardpb.Kept) *boardpb.Result {
	c := x.Command()
	if r := Check(c); r != nil {
		r.Replayed = true // refused by its body alone, which is the same
		return r
	}
	if k.Code == boardpb.Code_CODE_FORBIDDEN && k.Field == FieldHook {
		r := rejected(c)
		r.Rev, r.Replayed = k.Rev, true
		return r
	}
	r := &boardpb.Result{Outcome: k.Outcome, Code: k.Code, Rev: k.Rev, Version: k.Version, Generation: k.Generation,
		ExpiresTMs: k.ExpiresTMs, Field: k.Field, Got: k.Got, Limit: k.Number, Replayed: true,
		Renewed: k.Flags&keptRenewed != 0, Late: k.Flags&keptLate != 0, Merged: k.Flags&keptMerged != 0, Key: cmp.Or(k.Key, bodyKey(c))}
	if k.Flags&keptDuplicate != 0 {
		r.DuplicateOf = refOf(r.Key, r.Version)
	}
	switch {
	case k.Flags&keptGuard != 0:
		r.FailedGuard = &k.Failed
	case k.Flags&keptOp != 0:
		r.FailedOp = &k.Failed
	}
	if r.ExpiresTMs > 0 {
		r.ExpiresInMs = max(0, r.ExpiresTMs-x.T())
	}
	recallOp(x, c, k, r)
	if one := Answered(c, r); hasFlag(one, namesFile|onlyLooks) {
		recallFile(x, one, k, r)
	}
	return r
}

// recallOp adds what depends on the operation.
func recallOp(x *state.Txn, c *boardpb.Command, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome != boardpb.Outcome_OUTCOME_OK {
		named := numbersNamed(c, r)
		r.YourVersion, r.YourGeneration = named.version, named.generation
		describeLostLease(x, r)
	}
	if op, _ := operationOf(c.Op); op.recall != nil {
		if op.recall(x, k, r); op.has(recallsAll) {
			return
		}
	}
	recallNamespace(x, r)
	recallOutcome(x, k, r)
}

func recallNamespace(x *state.Txn, r *boardpb.Result) {
	if r.Code == boardpb.Code_CODE_WRONG_MODE {
		if space := x.Space(r.Key); space != nil {
			r.Namespace = space.Pattern.String()
		}
	}
}

// recallFile adds what an operation on files answered beside versions; the text of a view is not
// kept, and is added where it is shown again.
func recallFile(x *state.Txn, c *boardpb.Command, k *boardpb.Kept, r *boardpb.Result) {
	r.File = &boardpb.FileAnswer{Numbers: k.Numbers, Notice: c.GetFileNotice() != nil, Deleted: c.GetFileDelete() != nil && k.Outcome == boardpb.Outcome_OUTCOME_OK}
	if c.GetFileWait() != nil && k.Code == boardpb.Code_CODE_UNSPECIFIED && k.Outcome != boardpb.Outcome_OUTCOME_PENDING {
		r.File.Woken, r.Next, r.Limit = true, k.Number, 0
	}
	switch {
	case c.GetFileInstructions() == nil:
	case r.Key == "": // the board was without files
		r.File.Notice = true
	default:
		r.File.Member = state.Principal(c.Actor)
	}
	if k.Code == boardpb.Code_CODE_NO_MATCH || k.Code == boardpb.Code_CODE_MULTIPLE_MATCHES {
		r.Author, r.Holder = k.Who, ""
	}
	if k.Code == boardpb.Code_CODE_RATE_LIMITED {
		r.RetryAfterMs, r.ExpiresTMs, r.ExpiresInMs = max(0, k.ExpiresTMs-x.T()), 0, 0
	}
}

// recallNewBoard is for the commands that make a board.
func recallNewBoard(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	r.Incarnation = k.Who
	if k.Code == boardpb.Code_CODE_COMPACTED {
		r.OldestRev, r.Limit = r.Limit, 0
	}
}

// recallOutcome adds what depends on the outcome.
func recallOutcome(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	switch k.Outcome {
	case boardpb.Outcome_OUTCOME_CONFLICT:
		r.Author = k.Who
		recallValue(x, r)
	case boardpb.Outcome_OUTCOME_NOT_SEEN:
		r.Author = k.Who
	case boardpb.Outcome_OUTCOME_HELD:
		r.Holder, r.HolderLoop, r.Field = k.Who, k.Field, ""
	case boardpb.Outcome_OUTCOME_NOT_READY:
		r.RetryAfterMs, r.ExpiresTMs, r.ExpiresInMs = max(0, k.ExpiresTMs-x.T()), 0, 0
		r.Reason = x.Lease(r.Key).GetReason()
		switch r.Field {
		case fieldBlocked:
			r.Missing = blockers(x, x.Lease(r.Key), namedInText)
		case boardpb.FieldAssigned:
			r.Holder, r.Reason = k.Who, ""
		case boardpb.FieldPaused, boardpb.FieldRunningLimit, boardpb.FieldRateLimit, boardpb.FieldBudget, boardpb.FieldBudgetReserved:
			r.Rule, r.Reason = x.HoldOn(r.Key).Rule.GetPattern(), ""
		case fieldParked:
			r.Attempts = parkedAfter(x, x.Lease(r.Key))
		}
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		r.Next, r.Limit, r.Holder = r.Limit, 0, k.Who
		recallPassedOver(x, r)
	case boardpb.Outcome_OUTCOME_PENDING:
		r.Holder = k.Who
	case boardpb.Outcome_OUTCOME_DONE:
		r.Holder = k.Who
		if l := x.Lease(r.Key); l.GetGeneration() == r.Generation {
			r.ResultRef = l.GetResultRef()
		}
	case boardpb.Outcome_OUTCOME_UNSPECIFIED:
		r.Holder = k.Who
	}
}

// recallTxn rebuilds the answers to the operations of a txn.
func recallTxn(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	c, numbers, size := x.Command(), k.Numbers, 0
	r.Got = 0
	for i, op := range c.GetTxn().Ops {
		if i >= state.MaxTxn { // see isLongAppend
			numbers = []uint64{r.Results[i-1].Version + 1}
		}
		one := Alone(c, op)
		switch {
		case op.GetClaim() != nil:
			grant := grantedThen(x, op.GetClaim().Key, numbers[0])
			grant.Previous = nil
			size = spare(grant, size)
			r.Results = append(r.Results, grant)
		case one == nil:
			r.Results = append(r.Results, recallOne(x, op, numbers[0]))
			if k.Got&(1<<i) != 0 {
				r.Results[i].Field = boardpb.FieldOffered
			}
		case one.GetPost() != nil:
			r.Results = append(r.Results, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: state.MessageKey(numbers[0]), Version: numbers[0]})
		default:
			r.Results = append(r.Results, wroteFile(one, numbers[0], numbers[1]))
			numbers = numbers[1:]
		}
		numbers = numbers[1:]
	}
	if len(numbers) > 0 {
		panic("board: a remembered answer has more results than its txn operations")
	}
}

// wroteFile is the answer to a write of a file in a txn: the file's number and version, or of a
// directory 0 and how many files were in it.
func wroteFile(one *boardpb.Command, number, n uint64) *boardpb.Result {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: FileOp(one).GetPath(), Got: n}
	if number > 0 {
		r.Key, r.Version, r.Got = state.FileKey(number), n, 0
	}
	if one.GetFileDelete() != nil {
		r.File = &boardpb.FileAnswer{Deleted: true}
	}
	return r
}

// recallOne rebuilds the answer to one operation of a txn.
func recallOne(x *state.Txn, member *boardpb.TxnOp, number uint64) *boardpb.Result {
	d, op := operationOf(member.GetOp())
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: d.key(op), Version: number}
	if g, ok := op.(interface{ GetGeneration() uint64 }); ok {
		r.Generation = g.GetGeneration()
	}
	if o, ok := op.(*boardpb.Complete); ok {
		r.ResultRef = resultRef(x, o, number)
	}
	return r
}

// recallClaims rebuilds the answer to a claim of several keys: what each was granted, as far
// as its record still tells it, or which of them something was in the way of.
func recallClaims(x *state.Txn, keys []string, numbers []uint64, r *boardpb.Result) {
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		for _, i := range numbers {
			r.InTheWay = append(r.InTheWay, keys[i])
		}
		return
	}
	size := 0
	for i, generation := range numbers {
		one := grantedThen(x, keys[i], generation)
		size = spare(one, size)
		r.Results = append(r.Results, one)
	}
}

// grantedThen is what a grant answered, as far as its record still tells it.
func grantedThen(x *state.Txn, key string, generation uint64) *boardpb.Result {
	if l := x.Lease(key); l.GetState() == held && l.Generation == generation {
		return granted(x, l)
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Generation: generation, ValueGone: true}
}

func recallClaim(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if keys := x.Command().GetClaim().GetKeys(); len(keys) > 0 {
		recallClaims(x, keys, k.Numbers, r)
		return
	}
	if k.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	r.Limit = 0
	recallValue(x, r)
	recallRenewal(x, k, r)
	describeInputs(x, r, x.Lease(r.Key))
	for _, p := range x.Lease(r.Key).GetPrevious() {
		if p.Generation < r.Generation {
			r.Previous = append(r.Previous, p)
		}
	}
}

func recallRenewal(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	recallDuration(x, k, r)
	if l := x.Lease(r.Key); k.Outcome == boardpb.Outcome_OUTCOME_OK && l.GetGeneration() == r.Generation {
		r.Attempts, r.Attempt = l.GetAttempts(), attemptSinceReopening(l)
		describeAttempt(x, r, l)
	}
}

func recallDuration(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome == boardpb.Outcome_OUTCOME_OK {
		r.DurationMs, r.Got = int64(k.Got), 0
	}
}

func recallValue(x *state.Txn, r *boardpb.Result) {
	if r.Version == 0 {
		return
	}
	if id, phase := state.PhaseOf(r.Key); phase {
		if d := x.PhaseData(id, r.Version); d != nil && !d.Erased {
			DescribePhase(r, d)
			return
		}
	}
	if e := x.EntryAt(r.Key, r.Version); e != nil {
		describe(x, r, e)
		return
	}
	r.ValueGone = true
}

type numbers struct{ version, generation uint64 }

// numbersNamed finds the version and generation that the caller named for the key of
// the answer.
func numbersNamed(c *boardpb.Command, r *boardpb.Result) numbers {
	d, op := operationOf(c.Op)
	if t := c.GetTxn(); t != nil {
		switch {
		case r.FailedGuard != nil:
			g := t.Guards[*r.FailedGuard]
			return numbers{g.GetVersion().GetVersion(), g.GetLease().GetGeneration()}
		case r.FailedOp != nil:
			d, op = operationOf(t.Ops[*r.FailedOp].GetOp())
		}
	}
	var n numbers
	if d.key(op) == "" {
		return n
	}
	if v, ok := op.(interface{ GetIfVersion() uint64 }); ok {
		n.version = v.GetIfVersion()
	}
	if v, ok := op.(interface{ GetVersionRead() uint64 }); ok {
		n.version = v.GetVersionRead()
	}
	if g, ok := op.(interface{ GetGeneration() uint64 }); ok {
		n.generation = g.GetGeneration()
	}
	if w, ok := op.(interface{ GetForClaim() *boardpb.LeaseRef }); ok && w.GetForClaim().GetKey() == r.Key {
		n.generation = w.GetForClaim().GetGeneration()
	}
	if w, ok := op.(interface{ GetFence() *boardpb.LeaseRef }); ok && w.GetFence().GetKey() == r.Key {
		n.generation = w.GetFence().GetGeneration()
	}
	if ref := fileFence(op); ref != nil && ref.Key == r.Key {
		n.generation = ref.GetGeneration()
	}
	return n
}

// bodyKey is the key that a command's body names, if it is one.
func bodyKey(c *boardpb.Command) string {
	op, o := operationOf(c.Op)
	return op.key(o)
}
