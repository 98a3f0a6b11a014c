package state

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// An older client cannot read the records of newer feature levels, so its backup is converted down to its own level.
//
// docs/feature-levels.md lists what a converted backup loses that an operator must deal with. A backup for level 1 or 2 also
// has these smaller losses:
//   - It lacks the answers to the steps of a batch, so a retry of that batch is refused as expired_request, and runs nothing.
//   - A cancelled item becomes a parked one, with its reason.
//   - The next claim lacks the note of a retry, and whoever edited an item's value counts as its poster.
//   - The command "results" does not report the items that were removed before the backup.
//
// A backup for level 1 also lacks an item's posted version, and its place in the order of posting.
// The input is then the first version since the key was last deleted, and ready items keep their order.

// Backup is the records of a board, or of all boards, with the digest that they add up to.
// A Board and a View are backups at the cluster's own feature level.
type Backup interface {
	Digest() [16]byte
	Export(each func(*boardpb.SnapshotRecord) error) error
}

// BackupAt returns the board for a reader that knows only a lower feature level. It keeps every value and version,
// and leaves out the bookkeeping of the higher levels. The error names data that the level cannot hold.
// It walks the board once, and its items twice, and keeps no copy.
func (b *Board) BackupAt(level uint32) (Backup, error) {
	if b.implicit {
		return b, nil
	}
	return newOlderBackup(b.view, b, level, b.published)
}

// BackupAt does the same for all boards. It also returns the cluster record that belongs to the digest.
func (v *View) BackupAt(level uint32) (Backup, *boardpb.ClusterRecord, error) {
	var boards []*published
	boardsOf(v).Scan(func(_ string, p *published) bool {
		boards = append(boards, p)
		return true
	})
	backup, err := newOlderBackup(v, v, level, boards...)
	if err != nil {
		return nil, nil, err
	}
	cluster := without(backup.level6, cloneCluster(v.cluster))
	if level < Level5 {
		cluster = without(backup.level5, cluster)
	}
	if level < Level4 {
		cluster = without(backup.level4, cluster)
	}
	if level < Level3 {
		// Drop the credentials that let a node join. Below level 3 they would lose their flag AdmitsNodes, and become tokens
		// that no older cluster accepts.
		cluster.Credentials = slices.DeleteFunc(slices.Clone(cluster.Credentials), (*boardpb.Credential).GetAdmitsNodes)
		cluster = without(backup.level3, cluster)
	}
	cluster.Level = level
	var e encoder
	backup.sum = backup.sum.minus(e.cluster(v.cluster)).plus(e.cluster(cluster))
	backup.applied = v.applied
	return backup, cluster, nil
}

// olderBackup is a Backup for a lower feature level. It converts each record as it is exported, one level after the other.
type olderBackup struct {
	view    *View
	source  Backup
	level   uint32
	level3  *fieldFilter // each filter removes the fields that its level has introduced
	level4  *fieldFilter
	level5  *fieldFilter
	level6  *fieldFilter
	items   map[string]*level2Items      // by board
	spared  map[keyOfBoard][]wholeRecord // versions that left a key's history but that an item still needs; oldest first
	sum     Sum
	applied uint64 // set if the source is a View
}

type keyOfBoard struct{ board, key string }

// newOlderBackup works out the digest of the converted backup. It reads and hashes only the records that change,
// because a digest is a sum over records.
func newOlderBackup(v *View, source Backup, level uint32, boards ...*published) (*olderBackup, error) {
	digest := source.Digest()
	b := &olderBackup{view: v, source: source, level: level,
		level3: newFieldFilter(isLevel3Field), level4: newFieldFilter(isLevel4Field),
		level5: newFieldFilter(isLevel5Field), level6: newFieldFilter(isLevel6Field),
		items: map[string]*level2Items{}, spared: map[keyOfBoard][]wholeRecord{}, sum: sumOf(digest[:])}
	var e encoder
	// account corrects the digest for one record. header is the record, perhaps without its large value. whole reads that
	// value from disk, so it is called only if the record changes.
	account := func(header *boardpb.SnapshotRecord, whole wholeRecord) error {
		converted, err := b.convert(header)
		if err != nil || converted == header {
			return err
		}
		r := whole()
		if r != header {
			if converted, err = b.convert(r); err != nil {
				return err
			}
		}
		b.sum = b.sum.minus(e.record(r)).plus(e.record(converted))
		if spared := r.GetSpared(); spared != nil && level < Level3 {
			at := keyOfBoard{r.Board, spared.Key}
			b.spared[at] = append(b.spared[at], whole)
		}
		return nil
	}
	for _, p := range boards {
		if err := p.outline(account); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// convert returns r if it needs no change, nil if it is left out, and otherwise a copy. It goes down one level after the
// other, and returns as soon as it reaches b.level.
func (b *olderBackup) convert(r *boardpb.SnapshotRecord) (*boardpb.SnapshotRecord, error) {
	// Leave out the log of an attempt that crashed or timed out. What was charged for it stays in the sum of its budget.
	if r.GetAttemptLog().GetLost() != nil {
		return nil, nil
	}
	if r.GetTrigger().GetSchedule() != nil {
		return nil, fmt.Errorf("board %s has the schedule %s", r.Board, r.GetTrigger().Name)
	}
	if key := cmp.Or(r.GetJobWait().GetKey(), r.GetAwaited().GetKey()); key != "" {
		return nil, fmt.Errorf("board %s has a job with waits or children (%s)", r.Board, key)
	}
	// A follow-up is a record of unfinished work. The kinds of level 6 serve the waits of jobs. A board with such waits
	// cannot be converted (see above), so these follow-ups have nothing left to do.
	if isKindAboveLevel5(r.GetFollowUp().GetKind()) {
		return nil, nil
	}
	r = without(b.level6, r)
	if b.level >= Level5 {
		return r, nil
	}
	if isLeftOutBelowLevel5(r) {
		return nil, nil
	}
	if r.GetHead() != nil {
		r = withoutSteps(b.view.Board(r.Board), r)
	}
	if r = withoutBudgets(b.level5, r); r == nil {
		return nil, nil
	}
	r = without(b.level5, r)
	if b.level >= Level4 {
		return r, nil
	}
	if r.GetFollowUp() != nil {
		return nil, fmt.Errorf("board %s is in the middle of a change of many items", r.Board)
	}
	if e := cmp.Or(r.GetEntry(), r.GetSpared()); len(e.GetAttachments()) > 0 {
		return nil, fmt.Errorf("board %s uses attachments (%s has files)", r.Board, e.Key)
	}
	if isOfJob(r) { // a restore never continues a long operation
		return nil, nil
	}
	if r = b.stripLevel4(r); r == nil || b.level == Level3 {
		return r, nil
	}
	if r.Board != ClusterBoard {
		if r = withoutPathLocks(b.view.Board(r.Board), r); r == nil {
			return nil, nil
		}
	}
	// feature names what the record uses that the older level cannot hold, or is "".
	feature := level3Feature(r)
	converted := stripLevel3(b.level3, b.convertItems(r))
	if converted != nil && b.level < Level2 {
		feature = cmp.Or(feature, level2Feature(converted), runningDelay(b.view, converted))
		converted = stripLevel2(converted)
	}
	if feature != "" {
		return nil, fmt.Errorf("board %s uses %s", r.Board, feature)
	}
	return converted, nil
}

// isLeftOutBelowLevel5 tells whether a backup for level 4 or lower omits a whole record, because that level cannot store it.
func isLeftOutBelowLevel5(r *boardpb.SnapshotRecord) bool {
	isOfLineage := r.GetPatternRuns() != nil || r.GetAncestry() != nil
	isOfQueue := r.GetGroupTurn() != nil || r.GetUsage().GetDay() != nil
	isOfWorker := r.GetJobStep() != nil || r.GetFailureStreak() != nil && RecordLevel(r) == Level5
	if isOfLineage || isOfQueue || isOfWorker {
		return true
	}
	return isKindAboveLevel4(r.GetFollowUp().GetKind()) || r.GetTrigger().GetEvent() == onStalled
}

func (b *olderBackup) convertItems(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	if r.Board == ClusterBoard || r.GetHead() == nil && r.GetLease() == nil {
		return r
	}
	if b.items[r.Board] == nil {
		b.items[r.Board] = newLevel2Items(b.view.Board(r.Board))
	}
	return b.items[r.Board].convert(r)
}

func (b *olderBackup) Digest() [16]byte { return b.sum.Bytes() }

func (b *olderBackup) Export(each func(*boardpb.SnapshotRecord) error) error {
	var last keyOfBoard
	put := func(r *boardpb.SnapshotRecord) error {
		converted, err := b.convert(r)
		if converted == nil {
			return err
		}
		return each(converted)
	}
	return b.source.Export(func(r *boardpb.SnapshotRecord) error {
		switch v := r.Record.(type) {
		case *boardpb.SnapshotRecord_Digest:
			if v.Digest.Index != b.applied {
				return nil // the digests of earlier states cannot be converted, and no restore reads them
			}
			digest := b.Digest()
			return each(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Digest{Digest: &boardpb.DigestAt{Index: b.applied, Digest: digest[:]}}})
		case *boardpb.SnapshotRecord_Spared:
			if b.level < Level3 {
				// These levels have no spared versions. The case below exports each as a plain entry, just before the history
				// of its key.
				return nil
			}
		case *boardpb.SnapshotRecord_Entry:
			if at := (keyOfBoard{r.Board, v.Entry.Key}); at != last {
				last = at
				for _, spared := range b.spared[at] {
					if err := put(spared()); err != nil {
						return err
					}
				}
			}
		}
		return put(r)
	})
}

// record is what an exported record adds to the digest, for all kinds but those of phases. A nil
// record adds nothing.
func (e *encoder) record(r *boardpb.SnapshotRecord) Sum {
	switch v := r.GetRecord().(type) {
	case nil:
		return Sum{}
	case *boardpb.SnapshotRecord_Head:
		return sumOfHead(v.Head)
	case *boardpb.SnapshotRecord_Entry:
		return e.entry(r.Board, v.Entry)
	case *boardpb.SnapshotRecord_Lease:
		return e.lease(r.Board, v.Lease)
	case *boardpb.SnapshotRecord_Loop:
		return e.loop(r.Board, v.Loop)
	case *boardpb.SnapshotRecord_Kept:
		return e.kept(r.Board, v.Kept)
	case *boardpb.SnapshotRecord_Event:
		return e.event(r.Board, v.Event)
	case *boardpb.SnapshotRecord_Wait:
		return e.wait(r.Board, v.Wait)
	case *boardpb.SnapshotRecord_Posted:
		return e.posted(r.Board, v.Posted)
	}
	if t := tableByArm[r.ProtoReflect().WhichOneof(recordArms)]; t != nil && t.hash != nil {
		return t.hash(e, r)
	}
	return Sum{}
}

// sumOfHead hashes a board's head record as the reader of the backup will: it loads the head into an empty board.
func sumOfHead(h *boardpb.BoardHead) Sum {
	l := NewLoader()
	if l.loadHead(h) != nil {
		return Sum{} // the reader refuses it too
	}
	b := l.s.boards[h.Name]
	b.changes.next, b.notes.next = h.NextChange, h.NextNote
	return b.headSum()
}
