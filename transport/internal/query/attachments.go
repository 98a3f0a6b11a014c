package query

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/filelist"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A job gets the files of its item's input and those of its prerequisites' results. An answer has one row of at most 600 KB for
// each of these. A page ends with the row that reaches one of these bounds.
const (
	filesPageBytes = 512 << 10
	filesPageItems = 4096
)

// keyOfFiles is the key whose files a query asks for. The caller's credential must cover that key.
func keyOfFiles(q *wirepb.AttachmentsQuery) string {
	if q.GetRef() == "" {
		return q.GetItem()
	}
	key, _, _ := strings.Cut(strings.TrimPrefix(q.Ref, "kv:"), "@")
	return key
}

func readAttachments(b *state.Board, q *wirepb.AttachmentsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if (q.GetRef() == "") == (q.GetItem() == "") {
		return refusal.BadField("ref", "the query must name either a version or an item", "give ref or item, and not both")
	}
	e, _, item, _, refused := board.Get(b, keyOfFiles(q))
	if refused != nil && refused.Code != boardpb.Code_CODE_NOT_FOUND {
		return refused
	}
	if q.Item != "" {
		if item == nil {
			return refusal.New(boardpb.Code_CODE_NOT_FOUND, q.Item+" is not an item on this board",
				"check its key, or ask for the files of a key with ref")
		}
		answer.Answer = &wirepb.ReadResponse_Attachments{Attachments: filesOfJob(b, item, q.After)}
		return nil
	}
	if q.Ref == keyOfFiles(q)+filelist.Failed { // the ref names the files that a failed attempt has left
		row := &wirepb.AttachmentsRow{Ref: q.Ref, Attachments: b.ItemReview(keyOfFiles(q)).GetFailed().GetAttachments()}
		if len(row.Attachments) == 0 {
			return refusal.New(boardpb.Code_CODE_NOT_FOUND, "no failed attempt at "+keyOfFiles(q)+" has stored files", "a worker stores them only with --keep-failed")
		}
		answer.Answer = &wirepb.ReadResponse_Attachments{Attachments: &wirepb.AttachmentsAnswer{Rows: []*wirepb.AttachmentsRow{row}}}
		return nil
	}
	// The ref names one version, or else just a key. For a key, e is its newest version already.
	switch ref, why := state.ParseRef(q.Ref); {
	case why != "":
		return refusal.BadField("ref", fmt.Sprintf("ref %+q: %s", refusal.Clip(q.Ref, 80), why), "give a key, or key@version")
	case ref.Number > 0:
		if e = b.HeaderAt(ref.Key, ref.Number); e.GetErased() {
			return board.Erased(e)
		} else if e == nil || e.Deleted {
			return refusal.New(boardpb.Code_CODE_NOT_FOUND, "the board does not have "+q.Ref, "leave the version out to get the newest one")
		}
	case refused != nil: // the key was not found
		return refused
	}
	answer.Answer = &wirepb.ReadResponse_Attachments{Attachments: &wirepb.AttachmentsAnswer{Rows: []*wirepb.AttachmentsRow{filesRow(b, e.Key, e.Version)}}}
	return nil
}

func versionRef(key string, version uint64) string { return fmt.Sprintf("%s@%d", key, version) }

func filesRow(b *state.Board, key string, version uint64) *wirepb.AttachmentsRow {
	files, withheld := b.AttachmentsAt(key, version)
	return &wirepb.AttachmentsRow{Ref: versionRef(key, version), Attachments: files, Withheld: withheld, Mark: markOfRef(b, versionRef(key, version))}
}

// filesOfJob returns one page of the files that the job of item l gets. after is the last prerequisite of the previous page, or
// "".
func filesOfJob(b *state.Board, l *boardpb.Lease, after string) *wirepb.AttachmentsAnswer {
	out, size := &wirepb.AttachmentsAnswer{}, 0
	if !b.HasAttachments() {
		return out
	}
	add := func(prerequisite, key string, version uint64) {
		if row := filesRow(b, key, version); row.Withheld || len(row.Attachments) > 0 {
			row.Prerequisite = prerequisite
			out.Rows = append(out.Rows, row)
			size += proto.Size(row)
		}
	}
	if after == "" { // the first page begins with the files of the item's own input
		add("", l.Key, l.PostedVersion)
	}
	keys := donePrerequisites(b, l, after)
	for i, key := range keys {
		if i == filesPageItems || i > 0 && size >= filesPageBytes {
			out.Next = keys[i-1]
			break
		}
		if result, why := state.ParseRef(b.Lease(key).ResultRef); why == "" {
			add(key, result.Key, result.Number)
		}
	}
	return out
}

// donePrerequisites returns the sorted keys of the items in l's lists Needs and After whose results are handed on. It leaves out the
// keys up to and including after. From each pattern it takes at most one key more than a page holds.
func donePrerequisites(b *state.Board, l *boardpb.Lease, after string) (keys []string) {
	for source := range lineage.Sources(l) {
		// Skip the item whose result made a trigger post l, because the input of l is already a copy of that result.
		if source.Link == lineage.Trigger {
			continue
		}
		most := len(keys) + filesPageItems
		b.ItemsOf(l, source, after, func(other *boardpb.Lease) bool {
			if board.HandsOn(b, other) && other.Key > after {
				keys = append(keys, other.Key)
			}
			return len(keys) <= most
		})
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
