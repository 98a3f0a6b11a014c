package state

import (
	"iter"
	"slices"
	"strings"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

// A board counts how often its records refer to each attached file. The counts are derived from the records, so a fork,
// a restore and a deleted board need no bookkeeping. A sweep, which is the command that removes unused files, can
// therefore ask who uses a file at the moment when it is applied.

// areSoundFiles checks a list of files that was loaded. The list must hold no tickets, which are secrets.
func areSoundFiles(files []*boardpb.Attachment) bool {
	return filelist.Check(files) == "" && !slices.ContainsFunc(files, func(a *boardpb.Attachment) bool { return a.Ticket != "" })
}

// totals holds a number for each key, and no zeros.
type totals struct {
	byKey numberMap
	shown *numberMap // the copy that publish has made for readers; nil if byKey has changed since, or is empty
}

func (t *totals) of(key string) uint64 { return totalIn(&t.byKey, key) }

func totalIn(byKey *numberMap, key string) (n uint64) {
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
		t.byKey.Set(strings.Clone(key), sum) // clone, or the key would keep its whole source record in memory
	}
}

func (t *totals) publish() *numberMap {
	if t.shown == nil && t.byKey.Len() > 0 {
		t.shown = t.byKey.Copy()
	}
	return t.shown
}

// refer counts one reference to each of the files, or with sign -1 takes them away. A file counts by its hash and size.
func (b *board) refer(files []*boardpb.Attachment, sign int) {
	for _, a := range files {
		b.meter.spend(2)
		file := a.GetSha256() + numberKey(a.GetSize()) // an imported board may give one hash two sizes
		before := b.references.byKey.Len()
		b.references.add(file, 1, sign)
		// A file's size counts once, however many references it has. So the total changes only when the map gains or loses an
		// entry.
		b.referredBytes += uint64(b.references.byKey.Len()-before) * a.GetSize() // -1 wraps, so that this subtracts
	}
}

// hashOfReference cuts the size off a key of b.references.
func hashOfReference(file string) string { return file[:len(file)-len(numberKey(0))] }

// refersTo looks into the references of a board, which may be nil.
func refersTo(references *numberMap, sha string) (refers bool) {
	if references == nil {
		return false
	}
	// The keys begin with the hash, so only the first key from sha on needs a look.
	references.Ascend(sha, func(file string, _ uint64) bool { refers = hashOfReference(file) == sha; return false })
	return refers
}

func (p *packed) attachments() []*boardpb.Attachment {
	if p == nil || p.lists&listsFiles == 0 {
		return nil
	}
	return p.header().Attachments
}

func offeredFiles(v *boardpb.ItemReview) []*boardpb.Attachment { return v.GetOffer().GetAttachments() }

func reviewFiles(v *boardpb.ItemReview) []*boardpb.Attachment {
	return slices.Concat(offeredFiles(v), v.GetCarriedFiles(), v.GetFailed().GetAttachments())
}

func editedFiles(f *boardpb.FollowUp) []*boardpb.Attachment {
	return f.GetCommand().GetEditItems().GetAttachments().GetAttachments()
}

// referStaged updates the counts for the staged changes of a table. It must run before those are committed.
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

// recountReferences derives the counts anew, except for the references in the histories of keys. recountCites adds those,
// because it walks the histories anyway.
func (b *board) recountReferences() {
	b.references, b.referredBytes = totals{}, 0
	referAll(b, sparedTable, (*packed).attachments)
	referAll(b, firingTable, (*boardpb.Firing).GetAttachments)
	referAll(b, reviewTable, reviewFiles)
	referAll(b, followUpTable, editedFiles)
}

// HasAttachments tells whether the board refers to any file, or this Txn has attached one.
func (x *Txn) HasAttachments() bool { return x.b.references.byKey.Len() > 0 || x.attaches }

// AttachmentCount is how many references to files the versions of a key have in all.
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

// HoldsTickets tells that an edit which attaches files to items is in progress. The edit's stored command is the only record
// of a board that holds tickets, the secrets that allow a write to attach a file. The board may be nil.
func (b *Board) HoldsTickets() bool {
	return b != nil && !followUpTable.all(b.published, func(f *boardpb.FollowUp) bool { return len(editedFiles(f)) == 0 })
}

// Attachments yields every reference to a file on the board, whatever the reader may see. With each it yields where the file
// is attached, usually as key@version. For a result that awaits review, that place is the item's key. For an edit in progress,
// it is the key at which the edit will continue.
func (b *Board) Attachments() iter.Seq2[string, *boardpb.Attachment] {
	return func(yield func(string, *boardpb.Attachment) bool) {
		// Like yield, each of these functions returns false once the caller wants no more.
		yieldFiles := func(ref string, files []*boardpb.Attachment) bool {
			for _, a := range files {
				if !yield(strings.TrimPrefix(ref, "kv:"), &boardpb.Attachment{Name: a.Name, Size: a.Size, Sha256: a.Sha256}) {
					return false
				}
			}
			return true
		}
		version := func(p *packed) bool {
			return p.lists&listsFiles == 0 || yieldFiles(EntryRef(p.header()), p.attachments())
		}
		history := func(k *Key) bool {
			for _, p := range k.versions {
				if !version(p) {
					return false
				}
			}
			return true
		}
		if !b.HasAttachments() || !entryTable.all(b.published, history) || !sparedTable.all(b.published, version) {
			return
		}
		firing := func(f *boardpb.Firing) bool { return yieldFiles(f.Ref, f.Attachments) }
		review := func(v *boardpb.ItemReview) bool {
			return yieldFiles(v.Key, offeredFiles(v)) && yieldFiles(v.Key, v.CarriedFiles) &&
				yieldFiles(v.Key+filelist.Failed, v.Failed.GetAttachments())
		}
		edit := func(f *boardpb.FollowUp) bool {
			return yieldFiles(f.Command.GetEditItems().GetItems().GetFrom(), editedFiles(f))
		}
		// The && skips the remaining tables once yield has returned false.
		_ = firingTable.all(b.published, firing) && reviewTable.all(b.published, review) && followUpTable.all(b.published, edit)
	}
}
