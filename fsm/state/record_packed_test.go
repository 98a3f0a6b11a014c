package state

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Walks read every record into one message, and keep shallow copies of some.
func TestReadingIntoAUsedMessageLeavesNothingAndChangesNoCopy(t *testing.T) {
	var e encoder
	for _, reason := range []string{"small", strings.Repeat("x", largeEntryBytes)} {
		n, entry, lease := 0, new(boardpb.Entry), new(boardpb.Lease)
		fill(entry.ProtoReflect(), &n)
		fill(lease.ProtoReflect(), &n)
		lease.Previous, lease.PartialRefs = lease.Previous[:1], lease.PartialRefs[:1] // so that it is not large by itself
		lease.Needs, lease.After = lease.Needs[:1], lease.After[:1]
		lease.RepeatedStep, lease.KeptWork, lease.Wait, lease.DoubtfulWait = "r", "k", "w", "d"
		lease.Lineage = &boardpb.Lineage{Chain: "c", HeldUpBy: "h", Gaps: lease.Lineage.Gaps}
		entry.Summary, lease.Reason = reason, reason
		fullEntry, fullLease := e.packEntry("b", entry), e.packLease("b", lease)
		if want := len(reason) > largeLeaseBytes; (fullEntry.large() != nil) != want || (fullLease.large() != nil) != want {
			t.Fatalf("a text of %d bytes gave the other form of record", len(reason))
		}

		usedEntry, usedLease := fullEntry.entry(), fullLease.lease()
		keptEntry, keptLease := copyEntry(new(boardpb.Entry), usedEntry), CloneLease(usedLease)
		nextEntry := &boardpb.Entry{Key: "k", Cites: []string{"other"}}
		nextLease := &boardpb.Lease{Key: "k", Previous: []*boardpb.Previous{{Owner: "other"}}, PartialRefs: []string{"other"}}
		e.packEntry("b", nextEntry).readEntry(usedEntry)
		e.packLease("b", nextLease).readLease(usedLease)
		for _, pair := range [][2]proto.Message{{usedEntry, nextEntry}, {usedLease, nextLease}, {keptEntry, entry}, {keptLease, lease}} {
			if !proto.Equal(pair[0], pair[1]) {
				t.Errorf("got %v, want %v", pair[0], pair[1])
			}
		}
	}
}
