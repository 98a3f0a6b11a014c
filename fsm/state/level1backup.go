package state

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Backup is the records of a board, or of all boards, with the digest that they add up to.
// A Board and a View are backups at the cluster's own feature level.
type Backup interface {
	Digest() [16]byte
	Export(each func(*boardpb.SnapshotRecord) error) error
}

// Level1 returns the board for a reader that knows only feature level 1. It keeps every value and version,
// and leaves out the bookkeeping of level 2. The error names data that level 1 cannot hold.
// It walks the board once, and keeps no copy.
func (b *Board) Level1() (Backup, error) { return newLevel1Backup(b.view, b) }

// Level1 does the same for all boards. It also returns the cluster record that belongs to the digest.
func (v *View) Level1() (Backup, *boardpb.ClusterRecord, error) {
	backup, err := newLevel1Backup(v, v)
	if err != nil {
		return nil, nil, err
	}
	cluster := cloneCluster(v.cluster)
	cluster.Level = 1
	var e encoder
	backup.sum = backup.sum.minus(e.cluster(v.cluster)).plus(e.cluster(cluster))
	backup.applied = v.applied
	return backup, cluster, nil
}

type level1Backup struct {
	source  Backup
	sum     Sum
	applied uint64 // set if the source is a View
}

// newLevel1Backup hashes only the records that change, because a digest is a sum over records.
func newLevel1Backup(v *View, source Backup) (*level1Backup, error) {
	digest := source.Digest()
	backup := &level1Backup{source: source, sum: sumOf(digest[:])}
	var e encoder
	err := source.Export(func(r *boardpb.SnapshotRecord) error {
		if feature := level2Feature(r); feature != "" {
			return fmt.Errorf("board %s uses %s", r.Board, feature)
		}
		// A restore would hand such an item out early. A delay in an item's history does no harm.
		if l := r.GetLease(); l.GetDelayMs() > 0 && isDelayed(l) && l.Attempts == 0 && v.Board(r.Board).Lease(l.Key).GetRev() == l.Rev {
			return fmt.Errorf("board %s uses delays (%s)", r.Board, l.Key)
		}
		if stripped := stripLevel2(r); stripped != r {
			backup.sum = backup.sum.minus(e.strippable(r)).plus(e.strippable(stripped))
		}
		return nil
	})
	return backup, err
}

func (b *level1Backup) Digest() [16]byte { return b.sum.Bytes() }

func (b *level1Backup) Export(each func(*boardpb.SnapshotRecord) error) error {
	return b.source.Export(func(r *boardpb.SnapshotRecord) error {
		if d := r.GetDigest(); d != nil {
			if d.Index != b.applied {
				return nil // the digests of earlier states cannot be converted, and no restore reads them
			}
			digest := b.Digest()
			return each(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Digest{Digest: &boardpb.DigestAt{Index: d.Index, Digest: digest[:]}}})
		}
		if r = stripLevel2(r); r == nil {
			return nil
		}
		return each(r)
	})
}

// level2Feature names what a record holds that a user asked for and level 1 cannot express, or returns "".
func level2Feature(r *boardpb.SnapshotRecord) string {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Head:
		for _, ns := range v.Head.GetSettings().GetNamespaces() {
			if hasField(ns.ProtoReflect(), isLevel2Field) {
				return fmt.Sprintf("retention settings (%s)", ns.Pattern)
			}
		}
	case *boardpb.SnapshotRecord_Lease:
		switch l := v.Lease; {
		case Priority(l) != DefaultPriority:
			return fmt.Sprintf("priorities (%s)", l.Key)
		case len(l.Needs) > 0:
			return fmt.Sprintf("prerequisites (%s)", l.Key)
		}
	case *boardpb.SnapshotRecord_Posted:
		if v.Posted.Archived != nil {
			return fmt.Sprintf("archived messages (msg:%d)", v.Posted.Message.Sequence)
		}
	case *boardpb.SnapshotRecord_Entry, *boardpb.SnapshotRecord_Event: // too many for reflection
	default:
		if arm := r.ProtoReflect().WhichOneof(recordArms); isLevel2Field(arm) && !isOfJob(r) {
			return string(arm.Name()) + " records"
		}
	}
	return ""
}

// stripLevel2 returns r if it has no bookkeeping of level 2, nil if it has nothing else, and otherwise a copy
// without it. It never changes r, whose contents belong to the live state. Leases and entries are most of
// a board, so it inspects them without reflection.
func stripLevel2(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Job, *boardpb.SnapshotRecord_ForkSource:
		return nil
	case *boardpb.SnapshotRecord_Entry:
		if v.Entry.Appended || v.Entry.Keep {
			r = proto.CloneOf(r)
			e := r.GetEntry()
			if e.Keep { // without the mark, a later purge would take the key with its item
				e.ForClaim = nil
			}
			e.Appended, e.Keep = false, false
		}
	case *boardpb.SnapshotRecord_Lease:
		return &boardpb.SnapshotRecord{Board: r.Board, Record: &boardpb.SnapshotRecord_Lease{Lease: level1Lease(v.Lease)}}
	case *boardpb.SnapshotRecord_Loop:
		if len(v.Loop.Untold) > 0 {
			r = proto.CloneOf(r)
			for _, ended := range r.GetLoop().Untold {
				ended.ToldKey = ""
			}
		}
	case *boardpb.SnapshotRecord_Wait:
		r = proto.CloneOf(r)
		if claim := r.GetWait().Claim; claim != nil {
			claim.ConfirmMs, claim.MaxAttempts = 0, 0
		}
		if next := r.GetWait().Next; next != nil {
			next.ConfirmMs, next.MaxAttempts = 0, 0
		}
		if files := r.GetWait().Files; files != nil {
			files.Stay, files.Resume = false, false
		}
	case *boardpb.SnapshotRecord_FileSeen:
		r = proto.CloneOf(r)
		r.GetFileSeen().Cursors = nil
	case *boardpb.SnapshotRecord_Member:
		r = proto.CloneOf(r)
		m := r.GetMember()
		m.Gone, m.GoneRev, m.SeenWallMs = false, 0, 0
	case *boardpb.SnapshotRecord_Posted:
		if v.Posted.Digest.GetEvidenceOmitted() > 0 {
			r = proto.CloneOf(r)
			r.GetPosted().Digest.EvidenceOmitted = 0
		}
	case *boardpb.SnapshotRecord_Usage:
		if len(v.Usage.Backlogs) > 0 {
			return nil
		}
	}
	return r
}

func level1Lease(l *boardpb.Lease) *boardpb.Lease {
	l = CloneLease(l)
	l.PostedVersion, l.PostedPos, l.Priority, l.PartialOmitted = 0, 0, nil, 0
	l.Unmet, l.Dependents, l.ExpectedDependents, l.DelayMs = 0, 0, 0, 0
	l.MaxAttempts, l.EarlierAttempts = 0, 0
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		if p.PartialOmitted > 0 {
			l.Previous[i] = ClonePrevious(p)
			l.Previous[i].PartialOmitted = 0
		}
	}
	return l
}

// strippable hashes the kinds of record that stripLevel2 changes. A nil record adds nothing.
func (e *encoder) strippable(r *boardpb.SnapshotRecord) Sum {
	switch v := r.GetRecord().(type) {
	case *boardpb.SnapshotRecord_Entry:
		return e.entry(r.Board, v.Entry)
	case *boardpb.SnapshotRecord_Lease:
		return e.lease(r.Board, v.Lease)
	case *boardpb.SnapshotRecord_Loop:
		return e.loop(r.Board, v.Loop)
	case *boardpb.SnapshotRecord_Wait:
		return e.wait(r.Board, v.Wait)
	case *boardpb.SnapshotRecord_Member:
		return e.member(r.Board, v.Member)
	case *boardpb.SnapshotRecord_FileSeen:
		return e.fileSeen(r.Board, v.FileSeen)
	case *boardpb.SnapshotRecord_Posted:
		return e.posted(r.Board, v.Posted)
	case *boardpb.SnapshotRecord_Usage:
		return e.usage(r.Board, v.Usage)
	case *boardpb.SnapshotRecord_Job:
		return e.job(r.Board, v.Job)
	}
	return Sum{}
}
