package board

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/filelist"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The input of an item is the version of its key that posted it. Later versions may be checkpoints or the result. This
// file finds the input, restores one that was lost, and replaces it in an edit.

// versionSource is a Txn or a Board.
type versionSource interface {
	Key(key string) *state.Key
	EntryAt(key string, version uint64) *boardpb.Entry
	HeaderAt(key string, version uint64) *boardpb.Entry
}

// inputOf is the version that posted an item, or nil if the board does not have it.
func inputOf(from versionSource, l *boardpb.Lease) *boardpb.Entry {
	if !l.GetPosted() {
		return nil
	}
	return from.EntryAt(l.Key, state.PostedVersion(l, from.Key(l.Key)))
}

// inputHeader is inputOf without the value, which may be on disk.
func inputHeader(from versionSource, l *boardpb.Lease) *boardpb.Entry {
	if !l.GetPosted() {
		return nil
	}
	return from.HeaderAt(l.Key, state.PostedVersion(l, from.Key(l.Key)))
}

// isInput tells whether a version, which may be nil, has this value and these files.
func isInput(e *boardpb.Entry, value []byte, files []*boardpb.Attachment) bool {
	return bytes.Equal(e.GetValue(), value) && filelist.Same(e.GetAttachments(), files)
}

// lostInput tells whether the board no longer has an item's input. Only an old level can have dropped it; see
// losesInputsSilently.
func lostInput(x *state.Txn, l *boardpb.Lease) bool {
	return !losesInputsSilently(x) && l.GetPosted() && inputHeader(x, l) == nil
}

// restoreInput handles a repeated post of an item that has lost its input: it stores the posted value as that input. The key's
// current value stays as it is, so there is no event.
func restoreInput(x *state.Txn, item *boardpb.Item) *boardpb.Result {
	if r := checkSize(x, x.Space(item.Key).MaxValueBytes, item.Key, len(item.Value)); r != nil {
		return r
	}
	e := &boardpb.Entry{Key: item.Key, Value: item.Value, Source: item.Source, Summary: item.Summary}
	if need := state.EntryBytes(e) + uint64(len(callerOf(x).principal)); !x.MakeRoom(item.Key, need) {
		return fullBoard(x, item.Key, need)
	}
	x.RestoreInput(e)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: e.Key, Version: e.Version}
}

// staysNamed tells whether cur, the current version of a key, must be kept after the write w because an item or a wait still
// refers to it. A checkpoint need not be kept if w is a newer checkpoint of the same attempt.
func staysNamed(x *state.Txn, w write, cur *boardpb.Entry) bool {
	return !replacesCheckpoint(x, w, cur) && x.IsNamed(cur)
}

// replacesCheckpoint tells whether cur, the current version of a key, is a checkpoint of the attempt that makes the write w.
// Whatever an attempt has written is a checkpoint, unless it is the result of a done item or an input.
func replacesCheckpoint(x *state.Txn, w write, cur *boardpb.Entry) bool {
	sameAttempt := w.forClaim != nil && cur.ForClaim.GetKey() == w.forClaim.Key && cur.ForClaim.GetGeneration() == w.forClaim.Generation
	if !sameAttempt {
		return false
	}
	if x.Lease(w.forClaim.Key).GetState() == done { // cur may be its result
		return false
	}
	inputVersion := state.PostedVersion(x.Lease(w.key), x.Key(w.key))
	return cur.Version != inputVersion
}

// checkResultNotNeeded refuses to delete a key that holds the result of an item which unfinished items need.
func checkResultNotNeeded(x *state.Txn, key string) (r *boardpb.Result) {
	if deletesNeededResults(x) || !isOwned(x.Space(key)) {
		return nil
	}
	x.AnyHeader(key, func(e *boardpb.Entry) bool {
		l := x.Lease(e.ForClaim.GetKey())
		if isNeeded := l.GetDependents() > 0 || x.KeptFor(l.GetKey()) != ""; isNeeded && l.GetResultRef() == refOf(key, e.Version) {
			r = checkNotNeeded(x, l.Key)
			r.Key, r.Field = key, fieldNeededResult
		}
		return r != nil
	})
	return r
}

// RemovedOf returns bounds on the number of a pattern's items that were removed: by a purge, an erasure, keep_done or keep_ms.
// incomplete says that the board may have removed more below feature level 3, where it did not count them. The pattern must be
// valid.
func RemovedOf(b *state.Board, pattern string) (atLeast, atMost uint64, incomplete bool) {
	p, _ := state.ParsePattern(pattern)
	return b.Removed(p)
}

// editedInput builds the write that replaces an item's input. input is the old input, or nil if the board has lost it. If value
// or files is nil, that part is copied from the old input.
func editedInput(x *state.Txn, key string, input *boardpb.Entry, value []byte, files *boardpb.AttachmentList) (write, *boardpb.Result) {
	shown := state.ScopeOf(x.Cluster(), x.Command().GetActor()).Shown(input)
	w := write{key: key, value: value, files: input.GetAttachments(), hadFiles: shown.GetAttachments()}
	if files != nil {
		w.files = files.Attachments
	}
	copiesOldInput := value == nil || files == nil && attaches(input)
	switch {
	// The caller's credential may not see the old input, and so may not copy it.
	case shown != input && copiesOldInput:
		return w, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: key, Field: fieldWithheld}
	case value == nil && inputHeader(x, x.Lease(key)).GetErased():
		return w, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: key, Field: fieldErasedInput}
	case value == nil && input == nil:
		return w, &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: key, Field: fieldInput}
	case value == nil:
		w.value, w.copyOf = input.Value, input
	}
	return w, nil
}

// pairWithInput is called when an edit replaces the input inputRef. It records in l, which must be a copy, that the attempts so
// far were made from that input, and likewise a result that a retry has rejected. It also takes the partial work of those
// attempts out of partial_refs, because workers would resume from that list.
func pairWithInput(l *boardpb.Lease, inputRef string) {
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		if p.InputRef == "" {
			l.Previous[i] = state.WithOutdatedWork(p)
			l.Previous[i].InputRef = inputRef
		}
	}
	if l.Retried.GetResultRef() != "" && l.Retried.InputRef == "" {
		l.Retried = proto.CloneOf(l.Retried)
		l.Retried.InputRef = inputRef
	}
}

// whyEdited makes the row of `raftboard why` that says that an item's input was edited after its last attempt.
func whyEdited(l *boardpb.Lease) []WhyRow {
	ref := leaseinfo.ReplacedInput(l)
	switch {
	case ref == "":
		return nil
	case l.State == done:
		return []WhyRow{{What: "input", About: "it was edited after the result was made from " + ref, Wording: hint.New("{retry-done $key}", l.Key)}}
	}
	return []WhyRow{{What: "input", About: "it was edited, and the attempt before had " + ref, Wording: hint.New("{get $ref}", ref)}}
}
