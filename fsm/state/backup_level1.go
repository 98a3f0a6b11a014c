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

// runningDelay names an item that a restore at level 1 would hand out early, or returns "". A delay in an item's
// history does no harm.
func runningDelay(v *View, r *boardpb.SnapshotRecord) string {
	l := r.GetLease()
	isFirstDelay := l.GetDelayMs() > 0 && isDelayed(l) && l.Attempts == 0
	if isFirstDelay && v.Board(r.Board).Lease(l.Key).GetRev() == l.Rev {
		return fmt.Sprintf("delays (%s)", l.Key)
	}
	return ""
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
		if arm := r.ProtoReflect().WhichOneof(recordArms); isLevel2Field(arm) {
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
