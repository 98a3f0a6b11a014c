package query

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/attachname"
	"raftboard/internal/fsm/lineage"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// The files of an item's job are those of its input and of its prerequisites' results. A page of them ends with the prerequisite
// that reaches one of these bounds. One row has at most 600 KB.
const (
	filesPageBytes = 512 << 10
	filesPageItems = 4096
)

// keyOfFiles is the key that the caller's credential must reach.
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
	e, _, l, _, refused := board.Get(b, keyOfFiles(q))
	if refused != nil && refused.Code != boardpb.Code_CODE_NOT_FOUND {
		return refused
	}
	switch ref, why := state.ParseRef(q.Ref); {
	case q.Item != "" && l != nil:
		answer.Answer = &wirepb.ReadResponse_Attachments{Attachments: filesOfJob(b, l, q.After)}
		return nil
	case q.Item != "":
		return refusal.New(boardpb.Code_CODE_NOT_FOUND, q.Item+" is not an item on this board", "check its key, or ask for the files of a key with ref")
	case q.Ref == keyOfFiles(q)+attachname.Failed:
		row := &wirepb.AttachmentsRow{Ref: q.Ref, Attachments: b.ItemReview(keyOfFiles(q)).GetFailed().GetAttachments()}
		if len(row.Attachments) == 0 {
			return refusal.New(boardpb.Code_CODE_NOT_FOUND, "no failed attempt at "+keyOfFiles(q)+" has stored files", "a worker stores them only with --keep-failed")
		}
		answer.Answer = &wirepb.ReadResponse_Attachments{Attachments: &wirepb.AttachmentsAnswer{Rows: []*wirepb.AttachmentsRow{row}}}
		return nil
	case why != "":
		return refusal.BadField("ref", fmt.Sprintf("ref %+q: %s", refusal.Clip(q.Ref, 80), why), "give a key, or key@version")
	case ref.Number > 0:
		if e = b.EntryAt(ref.Key, ref.Number); e == nil || e.Deleted {
			return refusal.New(boardpb.Code_CODE_NOT_FOUND, "the board does not have "+q.Ref, "leave the version out to get the newest one")
		}
	case refused != nil:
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

func filesOfJob(b *state.Board, l *boardpb.Lease, after string) *wirepb.AttachmentsAnswer {
	out, size := &wirepb.AttachmentsAnswer{}, 0
	if !b.HasAttachments() {
		return out
	}
	add := func(prerequisite, key string, version uint64) {
		if row := filesRow(b, key, version); row.Withheld || len(row.Attachments) > 0 {
			row.Prerequisite = prerequisite
			out.Rows, size = append(out.Rows, row), size+proto.Size(row)
		}
	}
	if after == "" {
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

// donePrerequisites lists, in order, the done items that l needs or comes after, and whose keys sort behind after. It takes only
// one more than a page holds from each pattern.
func donePrerequisites(b *state.Board, l *boardpb.Lease, after string) (keys []string) {
	for source := range lineage.Sources(l) {
		if source.Link == lineage.Trigger { // the input is a copy of that result
			continue
		}
		most := len(keys) + filesPageItems
		b.ItemsOf(l, source, after, func(other *boardpb.Lease) bool {
			if other.State == boardpb.LeaseState_LEASE_STATE_DONE && other.Key > after {
				keys = append(keys, other.Key)
			}
			return len(keys) <= most
		})
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
