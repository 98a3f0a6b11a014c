package board

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/internal/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/fsm/leaseinfo"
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

// lostInput tells whether the board gave up an item's input before it reached feature level 3.
func lostInput(x *state.Txn, l *boardpb.Lease) bool {
	return x.AtLevel(state.Level3) && l.GetPosted() && inputHeader(x, l) == nil
}

// restoreInput takes the value of a repeated post as the input that an item lost. The key's value stays as
// it is, so there is no event.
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

// staysNamed tells whether an item will still name the current version of a key after a write. A new
// checkpoint takes the place of the one that the same attempt stored before.
func staysNamed(x *state.Txn, w write, cur *boardpb.Entry) bool {
	sameAttempt := w.forClaim != nil && cur.ForClaim.GetKey() == w.forClaim.Key && cur.ForClaim.GetGeneration() == w.forClaim.Generation
	if sameAttempt && x.Lease(w.forClaim.Key).GetState() != done && state.PostedVersion(x.Lease(w.key), x.Key(w.key)) != cur.Version {
		return false
	}
	return x.IsNamed(cur)
}

// checkResultNotNeeded refuses to delete a key that holds the result of an item which unfinished items need.
func checkResultNotNeeded(x *state.Txn, key string) (r *boardpb.Result) {
	if !x.AtLevel(state.Level3) || !isOwned(x.Space(key)) {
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

// RemovedOf bounds how many items of a pattern purge and keep_done have removed. incomplete says that more
// may have gone below feature level 3. The pattern must be valid.
func RemovedOf(b *state.Board, pattern string) (atLeast, atMost uint64, incomplete bool) {
	p, _ := state.ParsePattern(pattern)
	return b.Removed(p)
}

// editedInput is the write that replaces an input, which is nil if it was lost.
func editedInput(x *state.Txn, key string, input *boardpb.Entry, value []byte, files *boardpb.AttachmentList) (write, *boardpb.Result) {
	shown := state.ScopeOf(x.Cluster(), x.Command().GetActor()).Shown(input)
	w := write{key: key, value: value, files: input.GetAttachments(), hadFiles: shown.GetAttachments()}
	if files != nil {
		w.files = files.Attachments
	}
	copiesOldInput := value == nil || files == nil && attaches(input)
	switch {
	case shown != input && copiesOldInput:
		return w, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: key, Field: fieldWithheld}
	case value == nil && input == nil:
		return w, &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: key, Field: fieldInput}
	case value == nil:
		w.value, w.copyOf = input.Value, input
	}
	return w, nil
}

// pairWithInput notes in a copy of an item that its attempts so far, and a result that was sent back, were made from
// the input that an edit now replaces. Their partial work leaves partial_refs, because workers resume from that list.
func pairWithInput(l *boardpb.Lease, inputRef string) {
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		if p.InputRef == "" {
			l.Previous[i] = withOutdatedWork(p)
			l.Previous[i].InputRef = inputRef
		}
	}
	if l.Retried.GetResultRef() != "" && l.Retried.InputRef == "" {
		l.Retried = proto.CloneOf(l.Retried)
		l.Retried.InputRef = inputRef
	}
}

// whyEdited tells that an item's last attempt had another input than its next one will have.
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
