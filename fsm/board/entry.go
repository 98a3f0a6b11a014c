package board

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// write is a set or an append on its way through the checks of SPEC F-20.
type write struct {
	key        string
	value      []byte
	append     bool
	ifVersion  uint64
	overwrite  bool
	generation uint64
	source     string
	forClaim   *boardpb.LeaseRef
	fence      *boardpb.LeaseRef
	cites      []string
	summary    string
	cause      string   // of a triggered item, which its result cites even if the board no longer has it
	after      []string // what a new item comes after; without it, the item would count for its own patterns
	keep       bool     // the key outlives the item of forClaim
	unique     bool     // an item that is there already is not added again, where the namespace says so
	always     bool     // the result of a finished item: may use the reserve above the cap
	checkOnly  bool     // nothing is written, and the answer is nil if it would have been

	files    []*boardpb.Attachment
	hadFiles []*boardpb.Attachment // of the version that it replaces; they need no ticket
	copyOf   *boardpb.Entry        // that input, if only its files change
}

// constant: the operations on entries.
var (
	setOp = keyOp(operation[*boardpb.Set]{role: writers, surface: kvSurface, flags: says, check: checkSet, apply: Set, usesLevel2: (*boardpb.Set).GetKeep,
		usesLevel4: attaches[*boardpb.Set], usesLevel5: attachesProgram[*boardpb.Set],
		keys: func(o *boardpb.Set) []string { return refKeys(o.Key, o.Fence, o.ForClaim) }})
	appendOp = keyOp(operation[*boardpb.Append]{role: writers, surface: kvSurface, flags: says, apply: Append, usesLevel2: (*boardpb.Append).GetKeep,
		usesLevel4: attaches[*boardpb.Append], usesLevel5: attachesProgram[*boardpb.Append],
		keys: func(o *boardpb.Append) []string { return refKeys(o.Key, o.Fence, o.ForClaim) },
		check: func(o *boardpb.Append) *boardpb.Result {
			return checkSet(&boardpb.Set{Key: o.Key, Value: o.Value, Source: o.Source, Summary: o.Summary, ForClaim: o.ForClaim, Fence: o.Fence, Cites: o.Cites,
				Attachments: o.Attachments})
		}})
	deleteOp = keyOp(operation[*boardpb.Delete]{role: writers, surface: kvSurface, flags: says, apply: Delete})
)

// keyOp describes an operation on one key. It derives from that key whichever of check, keys and reach is left out.
func keyOp[O interface {
	proto.Message
	GetKey() string
}](op operation[O]) *descriptor {
	op.key = O.GetKey
	if op.check == nil {
		op.check = func(o O) *boardpb.Result { return checkKey(o.GetKey()) }
	}
	if op.keys == nil {
		op.keys = func(o O) []string { return []string{o.GetKey()} }
	}
	if op.reach == nil {
		op.reach = func(o O) Reach { return Reach{Keys: withCited(op.keys(o), o)} }
	}
	return newOp(op)
}

func checkSet(o *boardpb.Set) *boardpb.Result {
	if o.Overwrite && o.IfVersion != 0 {
		return bad("if_version", "either a version or overwrite")
	}
	return firstBad(checkKey(o.Key), checkValue("value", o.Value), checkText("source", o.Source, state.MaxText), checkSummary(o.Summary),
		checkRef("for_claim", o.ForClaim), checkRef("fence", o.Fence), checkCites(o.Cites), checkAttachments(o.Attachments))
}

// Set stores one value at a version the caller knows (SPEC KV-3). Under a leased
// namespace the first version posts the item (LS-13), every later one is fenced (LS-6).
func Set(x *state.Txn, o *boardpb.Set) *boardpb.Result {
	return put(x, write{key: o.Key, value: o.Value, ifVersion: o.IfVersion, overwrite: o.Overwrite, keep: o.Keep, files: o.Attachments, hadFiles: filesBefore(x, o),
		generation: o.Generation, source: o.Source, forClaim: o.ForClaim, fence: o.Fence, cites: o.Cites, summary: o.Summary})
}

// Append adds one item to a key. It never conflicts (SPEC KV-6).
func Append(x *state.Txn, o *boardpb.Append) *boardpb.Result {
	return put(x, write{key: o.Key, value: o.Value, append: true, unique: o.Unique, keep: o.Keep, files: o.Attachments,
		generation: o.Generation, source: o.Source, forClaim: o.ForClaim, fence: o.Fence, cites: o.Cites, summary: o.Summary})
}

func put(x *state.Txn, w write) *boardpb.Result {
	space, r := spaceOf(x, w.key)
	if r != nil {
		return r
	}
	if r := modeAllows(space, w); r != nil {
		return r
	}
	lease, posts, r := writerAllowed(x, space, w)
	if r != nil {
		return r
	}
	if r := firstBad(OtherFence(x, w.fence), checkPartial(x, w.forClaim)); r != nil {
		return r
	}
	if !w.append {
		if r := checkVersion(x, w.key, w.ifVersion, w.overwrite); r != nil {
			if space.Mode == boardpb.Mode_MODE_ONCE && r.Version > 0 && !onceConflictsLookOrdinary(x) {
				r.Field = fieldOnce // no version will do
			}
			return r
		}
	}
	return store(x, space, w, lease, posts)
}

// modeAllows refuses a write that the mode of its namespace does not take.
func modeAllows(space *state.Space, w write) *boardpb.Result {
	switch space.Mode {
	case boardpb.Mode_MODE_APPEND:
		if !w.append {
			return wrongMode(space, w.key)
		}
	case boardpb.Mode_MODE_SINGLE, boardpb.Mode_MODE_ONCE:
		if w.append {
			return wrongMode(space, w.key)
		}
	case boardpb.Mode_MODE_SHARED:
		if w.append {
			return wrongMode(space, w.key)
		}
		if w.overwrite {
			return bad("if_version", "a write to %s names the version it read", space.Pattern)
		}
	}
	if space.Mode != boardpb.Mode_MODE_LEASED && w.generation > 0 {
		return noGeneration(space)
	}
	if space.Mode == boardpb.Mode_MODE_ONCE && w.overwrite {
		return bad("if_version", "%s is written once", space.Pattern)
	}
	return nil
}

// noGeneration: a fence that guards nothing would be believed.
func noGeneration(space *state.Space) *boardpb.Result {
	r := bad("gen", "%s has no leases; to make the write depend on a lease of another key, use fence", space.Pattern)
	r.Namespace = space.Pattern.String()
	return r
}

// writerAllowed checks permission and the lease of the key itself. It answers the
// caller's live lease, and whether this write posts an item.
func writerAllowed(x *state.Txn, space *state.Space, w write) (lease *boardpb.Lease, posts bool, r *boardpb.Result) {
	actor := x.Command().Actor
	switch space.Mode {
	case boardpb.Mode_MODE_OWNED:
		return nil, false, ownerOnly(space, w.key, actor)
	case boardpb.Mode_MODE_SINGLE:
		return nil, false, writerOnly(space, w.key, actor)
	case boardpb.Mode_MODE_ONCE:
		if r := writerOnly(space, w.key, actor); r != nil {
			return nil, false, r
		}
		if x.Key(w.key) != nil && w.ifVersion != 0 {
			return nil, false, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: w.key, Field: fieldOnce}
		}
		return nil, false, nil
	case boardpb.Mode_MODE_LEASED:
		exists := x.Key(w.key).Live()
		heldNow := x.Lease(w.key).GetState() == held
		if !exists && !heldNow && w.generation == 0 {
			if space.Writer != "" {
				r = writerOnly(space, w.key, actor)
			}
			if r == nil && itemExists(x, w.key) && !postsOverFinishedClaims(x) {
				r = existsAlready(x, w.key) // it was claimed by name and finished, so the item would never run
			}
			return nil, true, r
		}
		lease, r = fence(x, w.key, w.generation)
		return lease, !exists, r
	}
	return nil, false, nil
}

func live(e *boardpb.Entry) bool { return e != nil && !e.Deleted }

func ownerOnly(space *state.Space, key string, actor *boardpb.Actor) *boardpb.Result {
	if owner := space.Owner(key); owner != state.Principal(actor) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: key, Field: fieldOwner, Holder: owner}
	}
	return nil
}

func writerOnly(space *state.Space, key string, actor *boardpb.Actor) *boardpb.Result {
	if !state.MayWrite(space.Writer, actor) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: key, Field: fieldWriter, Holder: space.Writer}
	}
	return nil
}

// checkVersion is compare-and-set. No version named means that the key must not exist
// now; a deleted key may be named by its last version (SPEC KV-3).
func checkVersion(x *state.Txn, key string, ifVersion uint64, overwrite bool) *boardpb.Result {
	cur := x.Key(key)
	if overwrite || planted.Bug("M32") {
		return nil
	}
	if version, hasValue := cur.TopVersion(x.Space(key)); ifVersion == version || ifVersion == 0 && !hasValue {
		return nil
	}
	r := x.NewResult()
	r.Outcome, r.Key, r.YourVersion = boardpb.Outcome_OUTCOME_CONFLICT, key, ifVersion
	describeKey(x, r, cur)
	return r
}

// describeKey is describe for the current version of a key, which may be nil.
func describeKey(x *state.Txn, r *boardpb.Result, k *state.Key) {
	if k != nil {
		var e boardpb.Entry
		k.ReadTop(x.Space(r.Key), &e)
		describe(x, r, &e)
	}
}

// describe puts what is at a key now into an answer.
func describe(x *state.Txn, r *boardpb.Result, cur *boardpb.Entry) {
	if cur == nil {
		return
	}
	r.Version, r.Author, r.AuthorWallMs = cur.Version, cur.Author, cur.WallMs
	if cur.Deleted {
		r.Field = fieldDeleted
	} else if r.Value = cur.Value; cur.Triggered {
		r.Value = state.ScopeOf(x.Cluster(), x.Command().Actor).Value(cur)
	}
	// A value that a holder wrote may also rest on what its item was made from.
	r.NeedsMarks = marksApply(x) && (len(cur.Cites) > 0 || cur.Generation > 0 || cur.ForClaim != nil || x.Invalidation(state.EntryRef(cur)) != nil)
}

// store applies a write that passed every check but size.
func store(x *state.Txn, space *state.Space, w write, lease *boardpb.Lease, posts bool) *boardpb.Result {
	if r := firstBad(checkSize(x, space.MaxValueBytes, w.key, len(w.value)), checkLine(space, w)); r != nil {
		return r
	}
	cites, r := resolveCites(x, w.cites)
	if r != nil {
		return r
	}
	if w.cause != "" && !slices.Contains(cites, w.cause) {
		cites = append(cites, w.cause)
	}
	if len(w.files) > 0 {
		if r := admitFiles(x, &w); r != nil {
			return r
		}
	}
	if w.unique && space.Unique {
		if same := x.SameItemWith(w.key, w.value, w.files); same != nil {
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: w.key, Version: same.Version, DuplicateOf: refOf(w.key, same.Version)}
		}
	}
	cur := x.Key(w.key)
	e := &boardpb.Entry{Key: w.key, Value: w.value, Summary: w.summary, Source: w.source, Generation: w.generation, ForClaim: w.forClaim, Keep: w.keep, Cites: cites}
	e.Attachments = withoutTickets(w.files)
	if was := w.copyOf; was != nil { // what a trigger has copied stays withheld from those who cannot read its cause
		e.Summary, e.Source, e.Cites, e.Triggered, e.Depth, e.Chain = was.Summary, was.Source, was.Cites, was.Triggered, was.Depth, was.Chain
	}
	needsMark := w.append && space.Mode != boardpb.Mode_MODE_APPEND // in an append namespace, the mode says it already
	e.Appended = needsMark && !appendsAreUnmarked(x) && !planted.Bug("M41")
	if posts && x.HasTriggers() { // a circle may lead through items that a specialist posts
		origin := OriginOfWork(x)
		e.Depth, e.Chain = origin.Depth, origin.Chain
	}
	need := state.EntryBytes(e) + uint64(len(state.Principal(x.Command().Actor)))
	if space.Mode == boardpb.Mode_MODE_LEASED && x.Lease(w.key) == nil {
		need += state.LeaseBytes
	}
	var forWaits uint64
	if posts {
		forWaits = x.GrowthOfWaits(w.key)
		need += forWaits
	}
	fits := x.MakeRoom(w.key, need) || w.always && inReserve(x, need)
	// A full board takes a write that does not grow it: the version it replaces goes, unless an item names it.
	replaces := !fits && !w.append && cur.Live() && noLarger(e, cur.Newest()) && !x.Key(w.key).HasAppended() && !staysNamed(x, w, cur.Newest())
	// A producer may share its loop with a worker, so a new item must name the lease that it is posted under.
	if !fits && !replaces && (posts && !namesHeldItem(x) || !inHolderReserve(x, need)) {
		return blameWaits(fullBoard(x, w.key, need), forWaits, need)
	}
	if w.checkOnly {
		return nil
	}
	if w.forClaim != nil {
		e.Late = addPartial(x, w.forClaim, w.key)
	}
	before := x.LiveBytes()
	x.PutEntry(e, space.Mode == boardpb.Mode_MODE_APPEND)
	if replaces && replacingDropsHistory(x) {
		x.KeepOnlyNewest(w.key)
	} else if replaces { // at the memory budget the key may still have all its history
		x.ShrinkTo(w.key, before)
	}
	if space.Mode == boardpb.Mode_MODE_LEASED {
		followPost(x, w.key, lease, w.after)
	}
	if posts && !postsForgetParent(x) {
		noteParent(x, w)
		noteTrace(x, w)
	}
	succeeded(x, w.key)
	kind, n := boardpb.Kind_KIND_SET, x.Counters()
	if w.append {
		kind = boardpb.Kind_KIND_APPEND
		n.Appends++
	} else {
		n.Sets++
	}
	if posts {
		kind = boardpb.Kind_KIND_POST
	}
	ev, r := x.NewEvent(), x.NewResult()
	ev.Kind, ev.Surface, ev.Key = kind, boardpb.Surface_SURFACE_KV, e.Key
	ev.Version, ev.PriorVersion, ev.Generation = e.Version, cur.NewestVersion(), w.generation
	x.Emit(ev)
	r.Outcome, r.Key, r.Version, r.Generation, r.Late = boardpb.Outcome_OUTCOME_OK, w.key, e.Version, w.generation, e.Late
	return r
}

func noLarger(e, than *boardpb.Entry) bool {
	return len(e.Value) <= len(than.Value) && len(e.Source) <= len(than.Source) && len(e.Summary) <= len(than.Summary) && len(e.Cites) <= len(than.Cites) &&
		filelist.Bytes(e.Attachments) <= filelist.Bytes(than.Attachments)
}

// fullBoard refuses what does not fit under the board's cap, or into the cluster's budgets.
func fullBoard(x *state.Txn, key string, need uint64) *boardpb.Result {
	if !x.FitsBudget(need) {
		return overBudget(x.Cluster(), key, x.Shortage(need))
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Key: key, Got: x.LiveBytes() + need, Limit: boardLimit(x)}
}

func boardLimit(x *state.Txn) uint64 {
	return cmp.Or(x.Settings().GetMaxBoardBytes(), state.DefaultBoardBytes)
}

// inReserve tells whether so many bytes fit into the reserve above the cap, which is for what a full board still takes.
func inReserve(x *state.Txn, need uint64) bool { return x.FitsReserves(need) }

// checkSize refuses a value above the limit of its namespace, or of the board if that has none.
func checkSize(x *state.Txn, own uint64, key string, size int) *boardpb.Result {
	limit := cmp.Or(own, x.Settings().GetMaxValueBytes(), state.DefaultValueBytes)
	if uint64(size) > limit {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: key, Got: uint64(size), Limit: limit}
	}
	return nil
}

// checkLine keeps a namespace of lines readable as such (SPEC BB-9).
func checkLine(space *state.Space, w write) *boardpb.Result {
	if space.OneLine && breaksLine(w.value) {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: w.key, Field: fieldLine}
	}
	return nil
}

// followPost keeps the lease record of a key in step with its entry: the first version
// posts the item and puts it in the queue, and an accepted write of the holder renews.
func followPost(x *state.Txn, key string, lease *boardpb.Lease, after []string) {
	posted := x.Key(key).Live()
	switch l := x.Lease(key); {
	case lease != nil:
		if renewed := renew(x, l, nil); renewed.Posted != posted {
			next := state.CloneLease(renewed)
			next.Posted, next.Rev = posted, x.Rev()
			x.PutLease(next)
		}
	case l == nil:
		x.PutLease(x.CloneLease(&boardpb.Lease{Key: key, State: free, Generation: x.FirstGeneration(key), Posted: posted, After: after, Rev: x.Rev()}))
	case l.Posted != posted:
		next := state.CloneLease(l)
		next.Posted, next.After, next.Rev = posted, after, x.Rev()
		if !posted {
			// The item is gone, and with it what became of it; the generation stays.
			next.State, next.FreeTMs, next.Owner, next.Loop, next.ResultRef = free, 0, "", "", ""
			next.Attempts = 0
			if planted.Bug("M31") {
				next.Generation = 0
			}
		}
		x.PutLease(next)
	}
}

// Delete leaves a tombstone; versions go on from it.
func Delete(x *state.Txn, o *boardpb.Delete) *boardpb.Result {
	space, r := spaceOf(x, o.Key)
	if r != nil {
		return r
	}
	if space.Mode != boardpb.Mode_MODE_LEASED && o.Generation > 0 {
		return noGeneration(space)
	}
	lease, r := mayDelete(x, space, o)
	if r != nil {
		return r
	}
	cur := x.Entry(o.Key)
	switch {
	case o.IfVersion > 0 && cur.GetVersion() != o.IfVersion:
		r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: o.Key, YourVersion: o.IfVersion}
		describe(x, r, cur)
		return r
	case !x.Key(o.Key).Live():
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: o.Key, Version: cur.GetVersion()}
	}
	if r := firstBad(checkNotNeeded(x, o.Key), checkResultNotNeeded(x, o.Key)); r != nil {
		return r
	}
	if isOwned(space) {
		x.NoteLostResults(o.Key)
	}
	hasItems := space.Mode == boardpb.Mode_MODE_APPEND || x.Key(o.Key).HasAppended()
	input := inputOf(x, x.Lease(o.Key))
	e := &boardpb.Entry{Key: o.Key, Deleted: true, Generation: o.Generation}
	x.PutEntry(e, false)
	if hasItems {
		x.KeepOnlyNewest(o.Key) // its items have no other end
	}
	if space.Mode == boardpb.Mode_MODE_LEASED {
		followPost(x, o.Key, lease, nil)
	}
	succeeded(x, o.Key)
	x.Counters().Deletes++
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_DELETE, Surface: boardpb.Surface_SURFACE_KV, Key: o.Key,
		Version: e.Version, PriorVersion: cur.Version, Generation: o.Generation})
	refuseWaitsFor(x, o, input)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Version: e.Version}
}

func mayDelete(x *state.Txn, space *state.Space, o *boardpb.Delete) (*boardpb.Lease, *boardpb.Result) {
	actor := x.Command().Actor
	switch space.Mode {
	case boardpb.Mode_MODE_APPEND, boardpb.Mode_MODE_ONCE:
		if !state.HasRole(actor, boardpb.Role_ROLE_OPERATOR) {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: o.Key, Field: "operator"}
		}
	case boardpb.Mode_MODE_OWNED:
		return nil, ownerOnly(space, o.Key, actor)
	case boardpb.Mode_MODE_SINGLE:
		return nil, writerOnly(space, o.Key, actor)
	case boardpb.Mode_MODE_SHARED:
		if o.IfVersion == 0 {
			return nil, bad("if_version", "a delete in %s names the version it read", space.Pattern)
		}
	case boardpb.Mode_MODE_LEASED:
		if o.Generation > 0 || !orchestrates(actor) {
			return fence(x, o.Key, o.Generation)
		}
		if l := x.Lease(o.Key); l.GetState() == held {
			return nil, heldBy(x, l)
		}
	}
	return nil, nil
}
