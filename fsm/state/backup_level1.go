package state

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// This file converts the records of a backup from feature level 2 down to level 1. See backup.go.

// Level1 is BackupAt for feature level 1.
func (b *Board) Level1() (Backup, error) { return b.BackupAt(1) }

// Level1 is BackupAt for feature level 1.
func (v *View) Level1() (Backup, *boardpb.ClusterRecord, error) { return v.BackupAt(1) }

// runningDelay describes an item that was posted with a delay which has not ended, because a restore at level 1 would hand it
// out early. For any other record it returns "". Only the item's newest state matters, since a delay in its history does no
// harm.
func runningDelay(v *View, r *boardpb.SnapshotRecord) string {
	l := r.GetLease()
	isFirstDelay := l.GetDelayMs() > 0 && isDelayed(l) && l.Attempts == 0
	if isFirstDelay && v.Board(r.Board).Lease(l.Key).GetRev() == l.Rev {
		return fmt.Sprintf("delays (%s)", l.Key)
	}
	return ""
}

// level2Feature returns the name of a feature that the record uses and level 1 cannot express, or "". Only features that a
// user asked for count. Mere bookkeeping is dropped by stripLevel2.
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
	// Level 1 has these kinds too. They are too numerous for the slow check by reflection below.
	case *boardpb.SnapshotRecord_Entry, *boardpb.SnapshotRecord_Event:
	default:
		if arm := r.ProtoReflect().WhichOneof(recordArms); isLevel2Field(arm) {
			return string(arm.Name()) + " records"
		}
	}
	return ""
}

// stripLevel2 removes the bookkeeping of level 2 from a record. It returns nil if the record consists of nothing else, and a
// copy if it removes a part. Otherwise it returns r or a copy. It never changes r, whose contents belong to the live state.
// Leases and entries are most of a board, so it inspects them without reflection.
func stripLevel2(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Entry:
		if v.Entry.Appended || v.Entry.Keep {
			r = proto.CloneOf(r)
			e := r.GetEntry()
			// Keep says that the key outlives the item that it was written for. Level 1 lacks Keep, so cut the link to the
			// item. Otherwise a later purge of the item would remove the key too.
			if e.Keep {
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
			claim.ConfirmMs = 0
		}
		if next := r.GetWait().Next; next != nil {
			next.ConfirmMs = 0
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
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		if p.PartialOmitted > 0 {
			l.Previous[i] = ClonePrevious(p)
			l.Previous[i].PartialOmitted = 0
		}
	}
	return l
}
