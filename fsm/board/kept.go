package board

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

func idempotencyID(principal, key string) string { return principal + "!" + key }

// Identity is who a command says it is: the seq of a loop, or an idempotency key. It
// answers nil when the command may run; else the first answer again, or a refusal
// (SPEC F-7, F-13).
func Identity(x *state.Txn, hash [16]byte) *boardpb.Result {
	c := x.Command()
	if c.Loop != "" {
		if r := ownLoop(x, c); r != nil {
			return r
		}
	}
	switch {
	case c.Seq > 0:
		return windowed(x, c, hash)
	case c.IdempotencyKey != "":
		if r := keyed(x, c, hash); r != nil {
			return r
		}
	}
	if x.Loop(c.Loop).GetState() == ended && !closes(c) {
		return &boardpb.Result{Code: boardpb.Code_CODE_LOOP_ENDED, Loop: c.Loop}
	}
	return nil
}

// closes: closing a loop twice is answered by the operation itself.
func closes(c *boardpb.Command) bool {
	_, ok := c.Op.(*boardpb.Command_LoopClose)
	return ok
}

func ownLoop(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	switch l := x.Loop(c.Loop); {
	case l == nil:
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Loop: c.Loop}
	case l.Principal != state.Principal(c.Actor):
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Loop: c.Loop, Field: fieldLoop}
	}
	return nil
}

func windowed(x *state.Txn, c *boardpb.Command, hash [16]byte) *boardpb.Result {
	l := x.Loop(c.Loop)
	floor := max(l.Floor, c.Floor)
	if c.Seq < floor {
		return &boardpb.Result{Code: boardpb.Code_CODE_EXPIRED_REQUEST, Got: c.Seq, Limit: floor}
	}
	if k := x.Answer(c.Loop, c.Seq); k != nil && !planted.Bug("M5") {
		return again(x, k, hash)
	}
	if l.State == ended {
		return &boardpb.Result{Code: boardpb.Code_CODE_LOOP_ENDED, Loop: c.Loop}
	}
	if c.Seq >= floor+state.InFlight {
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_IN_FLIGHT, Got: c.Seq, Limit: state.InFlight, RetryAfterMs: 50}
	}
	return nil
}

func keyed(x *state.Txn, c *boardpb.Command, hash [16]byte) *boardpb.Result {
	me := state.Requester(c.Actor)
	lapsed := func(k *boardpb.Kept) bool { return x.T() >= k.KeptTMs+state.IdemKeptMs }
	if k := x.Kept(idempotencyID(me, c.IdempotencyKey)); k != nil && !lapsed(k) && !planted.Bug("M5") {
		return again(x, k, hash)
	}
	lane := laneOf(x, c)
	if r := superseded(x, c, lane); r != nil {
		return r
	}
	board, own := x.IdemCount(me)
	var oldest, mine []*boardpb.Kept
	switch {
	case x.AnyIdemLapsed():
		oldest, mine = x.OldestIdem(me, 4)
	case own >= state.IdemPerPrincipal || board >= state.IdemPerBoard:
		oldest, mine = x.OldestIdem(me, 1)
	}
	// A few that lapsed go with every new one, so the memory never grows past its use.
	for _, k := range append(mine, oldest...) {
		if lapsed(k) && x.Kept(k.Id) != nil {
			x.DropKept(k.Id)
			board--
			if isOf(k.Id, me) {
				own--
			}
		}
	}
	ownLimit, boardLimit := state.IdemPerPrincipal, state.IdemPerBoard
	if lane != "" {
		if len(x.KeptIDs(lane, lane, 1)) > 0 {
			return nil // the answer takes the place of an earlier one
		}
		ownLimit, boardLimit = laneHeadroom*ownLimit, laneHeadroom*boardLimit
	}
	// Lanes can lift a count above its limit. A key that lapsed still makes room for a new one.
	madeRoom := func(k *boardpb.Kept) bool { return !refusesDespiteLapsedKey(x) && lapsed(k) }
	switch {
	case own >= ownLimit && !madeRoom(mine[0]):
		return tooManyKeys(x, own, ownLimit, mine[0])
	case board >= boardLimit && !madeRoom(oldest[0]):
		return tooManyKeys(x, board, boardLimit, oldest[0])
	}
	return nil
}

// tooManyKeys refuses a new key; the oldest of those that count tells how long.
func tooManyKeys(x *state.Txn, got, limit int, oldest *boardpb.Kept) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS, Got: uint64(got), Limit: uint64(limit),
		RetryAfterMs: max(1, oldest.KeptTMs+state.IdemKeptMs-x.T())}
}

func isOf(id, principal string) bool {
	return len(id) > len(principal) && id[:len(principal)+1] == principal+"!"
}

// again gives the first answer to an identity, unless it comes with another body.
func again(x *state.Txn, k *boardpb.Kept, hash [16]byte) *boardpb.Result {
	if !hasSameBody(x, k, hash) {
		return &boardpb.Result{Code: boardpb.Code_CODE_REQUEST_ID_REUSED}
	}
	if planted.Bug("M7") { // any answer will do
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: bodyKey(x.Command()), Replayed: true}
	}
	return recall(x, k)
}

const (
	keptRenewed = 1 << iota
	keptLate
	keptGuard
	keptOp
	keptMerged
	keptDuplicate
	keptNotRun  // a step of a work batch was refused before it ran
	keptOffered // a completion only offered its result, and Field is that of its claim
)

// identityOf is where the answer to a command is remembered; "" if it has no identity.
func identityOf(c *boardpb.Command) string {
	switch {
	case c.Seq > 0:
		return state.AnswerID(c.Loop, c.Seq)
	case c.IdempotencyKey != "":
		return idempotencyID(state.Requester(c.Actor), c.IdempotencyKey)
	}
	return ""
}

// remembered is the answer to a command, or nil.
func remembered(x *state.Txn, c *boardpb.Command) *boardpb.Kept {
	if c.Seq > 0 {
		return x.Answer(c.Loop, c.Seq)
	}
	return x.Kept(identityOf(c))
}

// Remember keeps an answer under the command's identity, if it has one, without any value.
func Remember(x *state.Txn, r *boardpb.Result, hash [16]byte) { remember(x, r, hash, nil) }

// remember also takes what the steps of a work batch answered.
func remember(x *state.Txn, r *boardpb.Result, hash [16]byte, steps []byte) {
	c := x.Command()
	if c.Seq == 0 && c.IdempotencyKey == "" {
		return
	}
	if job := c.Actor.GetJob(); job != nil && (x.BoardName() != job.Board || !x.JobRuns(job)) {
		return // the job has ended its lease and cannot ask again, or the command may run twice
	}
	var k *boardpb.Kept
	if c.Seq > 0 {
		k = x.NewAnswer()
	} else {
		k = &boardpb.Kept{Id: identityOf(c)}
	}
	k.BodyHash, k.KeptTMs, k.Steps = appendHash(k.BodyHash, x, hash), x.T(), steps
	summarize(x, r, k)
	planted.Point("dedupe-insert")
	if c.Seq > 0 {
		x.PutAnswer(c.Loop, c.Seq, k)
	} else {
		advanceLane(x, k.Id, r)
		x.PutKept(k)
	}
}

// summarize puts into k what recall needs in order to rebuild an answer.
func summarize(x *state.Txn, r *boardpb.Result, k *boardpb.Kept) {
	c := x.Command()
	k.Outcome, k.Code, k.Rev, k.Version, k.Generation = r.Outcome, r.Code, r.Rev, r.Version, r.Generation
	k.Who = cmp.Or(r.Holder, r.Author, r.Incarnation, strings.Join(r.Tally.GetOutdatedKeys(), " "))
	k.Number = max(r.Limit, r.Next, r.OldestRev, r.Tally.GetDone(), r.Tally.GetOutdated())
	k.ExpiresTMs, k.Field, k.Got = r.ExpiresTMs, r.Field, max(r.Got, r.Tally.GetWithdrawn(), r.Tally.GetChildren())
	waits := c.GetClaim().GetWaitMs() > 0 // whoever cancels it does not send the body again
	if named := cmp.Or(r.Key, r.Loop); named != bodyKey(c) || waits {
		k.Key = named
	}
	for i, one := range r.Results {
		if c.GetComplete() != nil {
			keepNext(k, one)
		} else if i < state.MaxTxn || c.GetTxn() == nil { // see isLongAppend
			k.Numbers = append(k.Numbers, numbersOf(c, i, one)...)
			if one.Field == boardpb.FieldOffered {
				k.Got |= 1 << i
			}
		}
	}
	k.Numbers = append(k.Numbers, placesOf(c.GetClaim().GetKeys(), r.InTheWay)...)
	k.Numbers = append(k.Numbers, r.File.GetNumbers()...)
	for _, n := range tallyFields(r.Tally) {
		k.Numbers = append(k.Numbers, *n)
	}
	k.Flags = flag(r.Renewed, keptRenewed) | flag(r.Late, keptLate) | flag(r.Merged, keptMerged) |
		flag(r.DuplicateOf != "", keptDuplicate) | flag(r.Field == boardpb.FieldOffered && c.GetComplete().GetNext() != nil, keptOffered)
	switch {
	case r.FailedGuard != nil:
		k.Flags, k.Failed = k.Flags|keptGuard, *r.FailedGuard
	case r.FailedOp != nil:
		k.Flags, k.Failed = k.Flags|keptOp, *r.FailedOp
	case r.DurationMs > 0:
		k.Got = uint64(r.DurationMs)
	}
	if r.Code == boardpb.Code_CODE_RATE_LIMITED {
		k.ExpiresTMs = x.T() + r.RetryAfterMs
	}
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_HELD:
		k.Field = r.HolderLoop
	case boardpb.Outcome_OUTCOME_NOT_READY:
		k.ExpiresTMs = x.T() + r.RetryAfterMs
	}
}

// numbersOf is what the body does not say of one of several answers: one number, or 64 of them would
// not fit; of a file its own and its version, of a directory 0 and how many files were in it.
func numbersOf(c *boardpb.Command, i int, one *boardpb.Result) []uint64 {
	if c.GetClaim() != nil || c.GetWaitCancel() != nil {
		return []uint64{one.Generation}
	}
	op := c.GetTxn().GetOps()[i]
	switch {
	case op.GetClaim() != nil:
		return []uint64{one.Generation}
	case FileOp(Alone(c, op)) != nil:
		number, _ := state.FileOf(one.Key)
		return []uint64{number, cmp.Or(one.Version, one.Got)}
	}
	return []uint64{one.Version}
}

// placesOf tells where in a list of keys some of them stand.
func placesOf(keys, some []string) (places []uint64) {
	for _, key := range some {
		places = append(places, uint64(slices.Index(keys, key)))
	}
	return places
}

func flag(set bool, bit uint32) uint32 {
	if set {
		return bit
	}
	return 0
}

// Touch does for the calling loop what every command does: its floor rises, it lives on
// if the command was accepted, and it is told what it lost (SPEC F-13, LS-20).
func Touch(x *state.Txn, r *boardpb.Result) {
	c := x.Command()
	l := x.Loop(c.Loop)
	// A job only borrows the loop of its worker, whose news may be of other jobs.
	if c.Loop == "" || l == nil || l.Principal != state.Principal(c.Actor) || c.Actor.GetJob() != nil {
		return
	}
	next := raiseFloor(x, l, c.Floor)
	r.Ended = append(r.Ended, tellEndings(x, next)...)
	if l.State == ended { // its window still answers repeats (F-7), and no command revives it
		x.PutLoop(next)
		return
	}
	if r.Code == boardpb.Code_CODE_UNSPECIFIED {
		next.LastTMs = x.T()
		wake(x, next)
	}
	if c.Seq > 0 && len(next.Untold) > 0 {
		markTold(x, next, c.Seq)
	}
	x.PutLoop(next)
}

// markTold notes which answer told an ending first.
func markTold(x *state.Txn, l *boardpb.Loop, seq uint64) {
	told := make([]*boardpb.Ended, len(l.Untold))
	for i, e := range l.Untold {
		told[i] = e
		if e.ToldSeq == 0 {
			countHeard(x, e)
			told[i] = state.CloneEnded(e)
			told[i].ToldSeq = seq
		}
	}
	l.Untold = told
}

// Keeps tells whether an answer is remembered: those that say that the command never ran
// are not, nor those of a keepalive, which may run again.
func Keeps(c *boardpb.Command, r *boardpb.Result) bool {
	if c.GetLoopKeepalive() != nil || c.GetReport() != nil || r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && r.Field == FieldHook && !c.Hooked.GetLast() {
		return false
	}
	switch r.Code {
	case boardpb.Code_CODE_EXPIRED_REQUEST, boardpb.Code_CODE_REQUEST_ID_REUSED, boardpb.Code_CODE_LOOP_ENDED,
		boardpb.Code_CODE_LIMIT_IN_FLIGHT, boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS, boardpb.Code_CODE_RESET, boardpb.Code_CODE_STOPPING:
		return false
	case boardpb.Code_CODE_UNAVAILABLE:
		return r.Field != fieldStripped
	}
	return true
}
