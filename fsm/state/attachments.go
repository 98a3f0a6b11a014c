package state

import (
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/attachname"
)

// A board counts its references to each content. The counts are derived from its records, so a fork, a restore and
// a deleted board need no bookkeeping, and a sweep can ask who uses a file at the moment when it is applied.

// attachmentOverhead is what a reference counts for beside its name: its hash, its message and its count.
const attachmentOverhead = 256

// AttachmentsBytes is what a list of files counts against a board's cap. It takes less than that in an answer.
func AttachmentsBytes(files []*boardpb.Attachment) (n int) {
	for _, a := range files {
		n += attachmentOverhead + len(a.GetName())
	}
	return n
}

// SameAttachments tells whether two lists give the same names to the same contents, in any order.
func SameAttachments(a, b []*boardpb.Attachment) bool {
	if len(a) != len(b) || len(a) == 0 {
		return len(a) == len(b)
	}
	contents := make(map[string]string, len(a))
	for _, file := range a {
		contents[file.Name] = file.Sha256
	}
	return !slices.ContainsFunc(b, func(file *boardpb.Attachment) bool { return contents[file.Name] != file.Sha256 })
}

// CheckAttachments says why no version can have these files, or returns "".
func CheckAttachments(files []*boardpb.Attachment) (why string) {
	if len(files) == 0 {
		return ""
	}
	names := make([]string, len(files))
	for i, a := range files {
		if !attachname.IsHex(a.GetSha256(), attachname.HashDigits) || a.Size > MaxAttachmentBytes {
			return "each file needs the size and the sha256 that its upload gave"
		}
		names[i] = a.Name
	}
	if err := attachname.CheckAll(names); err != nil {
		return err.Error()
	}
	return ""
}

func areSoundFiles(files []*boardpb.Attachment) bool {
	return CheckAttachments(files) == "" && !slices.ContainsFunc(files, func(a *boardpb.Attachment) bool { return a.Ticket != "" })
}

// totals holds a number for each key, and no zeros.
type totals struct {
	byKey btree.Map[string, uint64]
	shown *btree.Map[string, uint64] // the copy that Views hold; nil: it has changed, or is empty
}

func (t *totals) of(key string) uint64 { return totalIn(&t.byKey, key) }

func totalIn(byKey *btree.Map[string, uint64], key string) (n uint64) {
	if byKey != nil {
		n, _ = byKey.Get(key)
	}
	return n
}

func (t *totals) add(key string, n uint64, sign int) {
	t.shown = nil
	if sum := t.of(key) + n*uint64(sign); sum == 0 { // -1 wraps, so that this subtracts
		t.byKey.Delete(key)
	} else {
		t.byKey.Set(strings.Clone(key), sum) // it must not keep the record that it was read from
	}
}

func (t *totals) publish() *btree.Map[string, uint64] {
	if t.shown == nil && t.byKey.Len() > 0 {
		t.shown = t.byKey.Copy()
	}
	return t.shown
}

// refer counts references, or with sign -1 takes them away.
func (b *board) refer(files []*boardpb.Attachment, sign int) {
	for _, a := range files {
		b.meter.spend(2)
		b.references.add(a.GetSha256(), 1, sign)
	}
}

func (p *packed) attachments() []*boardpb.Attachment {
	if p.lists&listsFiles == 0 {
		return nil
	}
	return p.entry().Attachments
}

func offeredFiles(v *boardpb.ItemReview) []*boardpb.Attachment { return v.GetOffer().GetAttachments() }

func editedFiles(f *boardpb.FollowUp) []*boardpb.Attachment {
	return f.GetCommand().GetEditItems().GetAttachments().GetAttachments()
}

// referStaged follows the changes of a table, before they are committed.
func referStaged[V any](x *Txn, t *plainTable[V], files func(V) []*boardpb.Attachment) {
	for _, ch := range t.staged(x).list {
		old, _ := t.on(x.b).get(ch.key)
		x.b.refer(files(old), -1)
		x.b.refer(files(ch.v), +1)
	}
}

func referAll[V any](b *board, t *plainTable[V], files func(V) []*boardpb.Attachment) {
	t.on(b).scan(func(_ string, r *Record[V]) bool { b.refer(files(r.newest()), +1); return true })
}

// recountReferences leaves the histories of keys to recountCites, which walks them anyway.
func (b *board) recountReferences() {
	b.references = totals{}
	referAll(b, sparedTable, (*boardpb.Entry).GetAttachments)
	referAll(b, firingTable, (*boardpb.Firing).GetAttachments)
	referAll(b, reviewTable, offeredFiles)
	referAll(b, followUpTable, editedFiles)
}

// HasAttachments tells whether the board refers to any file, or this Txn has attached one.
func (x *Txn) HasAttachments() bool { return x.b.references.byKey.Len() > 0 || x.attaches }

// AttachmentCount is how many references the history of a key has.
func (x *Txn) AttachmentCount(key string) (n int) {
	if x.HasAttachments() && x.Key(key) != nil {
		for _, p := range x.Key(key).versions {
			n += len(p.attachments())
		}
	}
	return n
}

// HasAttachments tells whether the board refers to any file.
func (b *Board) HasAttachments() bool { return treesOf(b).references != nil }

// HoldsTickets tells that an edit with files is in progress. Its stored command is the only record of a board with tickets.
// The board may be nil.
func (b *Board) HoldsTickets() bool {
	return b != nil && !followUpTable.all(b.published, func(f *boardpb.FollowUp) bool { return len(editedFiles(f)) == 0 })
}

// Attachments lists every reference of the board with its key@version, whatever the reader's scope. The ref of a
// result that is only offered is the item's key, and that of an edit in progress is the key at which it goes on.
func (b *Board) Attachments() iter.Seq2[string, *boardpb.Attachment] {
	return func(yield func(string, *boardpb.Attachment) bool) {
		all := func(ref string, files []*boardpb.Attachment) bool {
			return !slices.ContainsFunc(files, func(a *boardpb.Attachment) bool {
				return !yield(strings.TrimPrefix(ref, "kv:"), &boardpb.Attachment{Name: a.Name, Size: a.Size, Sha256: a.Sha256})
			})
		}
		version := func(e *boardpb.Entry) bool { return len(e.Attachments) == 0 || all(EntryRef(e), e.Attachments) }
		history := func(k *Key) bool {
			return !slices.ContainsFunc(k.versions, func(p *packed) bool { return p.lists&listsFiles != 0 && !version(p.entry()) })
		}
		_ = b.HasAttachments() && entryTable.all(b.published, history) && sparedTable.all(b.published, version) &&
			firingTable.all(b.published, func(f *boardpb.Firing) bool { return all(f.Ref, f.Attachments) }) &&
			reviewTable.all(b.published, func(v *boardpb.ItemReview) bool { return all(v.Key, offeredFiles(v)) }) &&
			followUpTable.all(b.published, func(f *boardpb.FollowUp) bool {
				return all(f.Command.GetEditItems().GetItems().GetFrom(), editedFiles(f))
			})
	}
}
