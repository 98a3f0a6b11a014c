package leaseinfo

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A disk limit is a kind of file names that a worker's disk cannot hold, such as two that differ only in case. A worker
// gives back an item with such files. The item and the worker then both carry the limit as a bit, and the worker is no
// longer offered items that share a bit with it. An audience is a string that says who may claim an item, and a claimant is a string
// that says who claims (see audience.go).

// AllDiskLimits has the bit of every boardpb.DiskLimit.
const AllDiskLimits = 7

// DiskMark begins an audience or a claimant that has disk limits, and one digit with their bits follows. No name has it.
const DiskMark = "\x02"

func withDiskLimits(name string, limits uint32) string {
	if limits == 0 {
		return name
	}
	return DiskMark + string(rune('0'+limits&AllDiskLimits)) + name
}

// CutDiskLimits takes the limits off an audience or a claimant.
func CutDiskLimits(name string) (rest string, limits uint32) {
	if marked, has := strings.CutPrefix(name, DiskMark); has {
		return marked[1:], uint32(marked[0] - '0')
	}
	return name, 0
}

// WorkerRecords is the part of a Txn that knows the disks of workers.
type WorkerRecords interface {
	HasAttachments() bool
	Loop(id string) *boardpb.Loop
	FailureStreak(*boardpb.Loop) *boardpb.FailureStreak
}

// OnDiskOf adds to a claimant the disk limits of the worker that owns a loop (a session). The board keeps those limits in the
// worker's FailureStreak record.
func OnDiskOf(b WorkerRecords, loop, claimant string) string {
	if !b.HasAttachments() {
		return claimant
	}
	return withDiskLimits(claimant, b.FailureStreak(b.Loop(loop)).GetHistory().GetDiskLimits())
}

// FitsDisk is false if the disk of a worker is known not to hold the files of an item. Either record may be nil.
func FitsDisk(l *boardpb.Lease, worker *boardpb.FailureStreak) bool {
	return l.GetDiskLimits()&worker.GetHistory().GetDiskLimits() == 0
}

// NeededDisk describes a disk without the limits for which an item was given back.
func NeededDisk(l *boardpb.Lease) string {
	var abilities []string
	add := func(limit boardpb.DiskLimit, ability string) {
		if l.DiskLimits&uint32(limit) != 0 {
			abilities = append(abilities, ability)
		}
	}
	add(boardpb.DiskLimit_DISK_LIMIT_NAMES, "allows the file names that Windows forbids")
	add(boardpb.DiskLimit_DISK_LIMIT_CASE, "tells upper and lower case apart")
	add(boardpb.DiskLimit_DISK_LIMIT_UNICODE, "tells the Unicode forms of a letter apart")
	return "a disk that " + strings.Join(abilities, " and ")
}
