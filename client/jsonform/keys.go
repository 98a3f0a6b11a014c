package jsonform

import (
	"context"
	"strconv"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// Get is the answer to a read of one key. now is the board time of the read.
func Get(answer *wirepb.GetAnswer, now int64, withValue bool) Object {
	e := answer.GetEntry()
	o := Entry(e, withValue)
	if answer.GetMode() == boardpb.Mode_MODE_APPEND || e.GetAppended() {
		o.Add("count", answer.GetCount())
	}
	if answer.GetLease() != nil {
		o.Add("lease", Lease(LeaseAt(answer.GetLease(), now)))
	}
	if answer.GetMode() != 0 { // the answer of GetRef for a single version has no mode
		o.Add("mode", ModeWord(answer.GetMode()))
	}
	AddMark(&o, answer.GetMark())
	addInputNotes(&o, answer.GetInputNotes())
	return o
}

// History lists the versions of a key whose revisions are greater than the parameter since.
func History(rev uint64, answer *wirepb.HistoryAnswer, since uint64) Object {
	var versions []Object
	marks := MarksByRef(answer.GetMarks())
	for i, e := range answer.GetEntries() {
		if e.GetRev() <= since {
			continue
		}
		withValue, bytes := len(answer.ValueBytes) == 0, len(e.GetValue())
		if !withValue {
			bytes = int(answer.ValueBytes[i])
		}
		version := entryOfSize(e, withValue, bytes)
		AddMark(&version, MarkOf(marks, e))
		versions = append(versions, version)
	}
	return Obj("rev", rev, "versions", versions, "has_more", answer.GetHasMore(),
		"oldest_version", answer.GetOldestVersion())
}

// ListItem is a key without its value.
func ListItem(it *wirepb.ListItem) Object {
	o := Obj("key", it.GetKey(), "version", it.GetVersion(), "rev", it.GetRev(), "author", it.GetAuthor(),
		"time", Time(it.GetWallMs()), "t_ms", it.GetTMs(), "bytes", it.GetBytes())
	o.AddSet("count", it.GetCount())
	o.AddSet("summary", it.GetSummary())
	o.AddSet("invalidated", it.GetInvalidated())
	o.AddSet("rests_on_invalidated", it.GetRestsOnInvalidated())
	o.AddSet("rests_on_unknown", it.GetRestsOnUnknown())
	o.AddSet("outdated", it.GetOutdated())
	return o
}

// List is a page of keys.
func List(rev uint64, items []*wirepb.ListItem, next string) Object {
	o := Obj("rev", rev, "keys", Each(items, ListItem))
	o.AddSet("next", next)
	return o
}

// Watched is one line of a watch. That is the event e, or, if e is nil, an entry of the snapshot with which the watch begins.
// gone says that the board no longer has the value that the event wrote.
func Watched(e *boardpb.Event, entry *boardpb.Entry, mark *boardpb.Mark, withValue, gone bool) Object {
	if e == nil {
		o := append(Obj("kind", "snapshot"), Entry(entry, withValue)...)
		AddMark(&o, mark)
		return o
	}
	o := eventObject(e)
	if withValue && entry != nil {
		o.Add("value", Raw(entry.GetValue()))
		addAttachments(&o, "attachments", entry.GetAttachments())
	}
	o.AddSet("value_gone", gone)
	AddMark(&o, mark)
	return o
}

// ChangeWord says how a key differs between two revisions.
func ChangeWord(it *wirepb.DiffItem) string {
	return EnumWord(it.GetChange().String(), "CHANGE_")
}

// DiffItem is one key that differs between two revisions.
func DiffItem(it *wirepb.DiffItem) Object {
	o := Obj("key", it.GetKey(), "change", ChangeWord(it))
	if it.GetBefore() != nil {
		o.Add("before", MarkedEntry(it.GetBefore(), it.GetBeforeMark()))
	}
	o.Add("after", MarkedEntry(it.GetAfter(), it.GetAfterMark()))
	o.AddSet("count_before", it.GetCountBefore())
	o.AddSet("count_after", it.GetCountAfter())
	return o
}

// Diff is a page of the keys that differ between two revisions.
func Diff(from, to uint64, items []*wirepb.DiffItem, next string) Object {
	o := Obj("from_rev", from, "to_rev", to, "keys", Each(items, DiffItem))
	o.AddSet("next", next)
	return o
}

// GetRef reads a key, or the version of it that a reference names: facts/a@3.
func GetRef(ctx context.Context, b *client.Board, ref string, opts client.ReadOptions) (*wirepb.GetAnswer, client.Read, error) {
	ref = strings.TrimPrefix(ref, "kv:") // as views and marks write it
	key, digits, versioned := strings.Cut(ref, "@")
	version, err := strconv.ParseUint(digits, 10, 63)
	if !versioned || err != nil || version == 0 {
		return b.Get(ctx, ref, opts)
	}
	// Ask for the one newest version below version+1.
	got, read, err := b.History(ctx, key, 1, version+1, opts)
	if err != nil {
		return nil, read, err
	}
	for _, e := range got.GetEntries() {
		if e.GetVersion() == version && e.GetErased() {
			return nil, read, &client.Error{Result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key, Version: version,
				Field: boardpb.FieldErased, Message: ref + " was erased"}, hint.New("{history $key} shows its other versions", key))}
		}
		if e.GetVersion() == version && !e.GetDeleted() {
			return &wirepb.GetAnswer{Entry: e, Mark: MarkOf(MarksByRef(got.GetMarks()), e)}, read, nil
		}
	}
	return nil, read, &client.Error{Result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND,
		Message: ref + " is not there, or no longer kept"}, hint.New("{history $key}", key))}
}
