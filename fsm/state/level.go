package state

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// Level2 is the first feature level after the release of format 1. A rule that changes what the state
// machine decides or stores applies only from the entry that raises the level, so an older log
// replays as it ran.
const Level2 = 2

// Level3 brought steering (cancel, retry and edit of items), locks on paths and the memory budget.
const Level3 = 3

// Level4 brought triggers, attachments, logs, and the landing of a job's work in a repository.
const Level4 = 4

// Level5 brought steps, budgets and the lineage of items.
const Level5 = 5

// Level6 brought jobs that wait, schedules, retrying for a time and the disk budget.
const Level6 = 6

// Level7 is the newest feature level. Levels 1 to 6 are released, so their rules never change.
const Level7 = 7

// AtLevel tells whether the rules of a feature level apply.
func (s *State) AtLevel(level uint32) bool { return s.cluster.Level >= level }

// AtLevel tells whether the rules of a feature level apply to this commit.
func (x *Txn) AtLevel(level uint32) bool { return x.s.AtLevel(level) }

// AtLevel tells whether the cluster had reached a feature level when the View was made.
func (b *Board) AtLevel(level uint32) bool { return b.view.cluster.Level >= level }

// isLevel2Field tells whether d is a field of a stored record that feature level 1 does not have.
func isLevel2Field(d protoreflect.FieldDescriptor) bool {
	switch n := d.Number(); d.ContainingMessage().Name() {
	case "SnapshotRecord":
		return n >= 70 && d.ContainingOneof() != nil
	case "Namespace":
		return n >= 12
	case "Entry":
		return n >= 19
	case "Lease":
		return n >= 27
	case "Previous":
		return n >= 9
	case "Ended":
		return n >= 7
	case "Claim":
		return n >= 6
	case "ClaimNext":
		return n >= 5
	case "Posted":
		return n >= 4
	case "Digest":
		return n >= 11
	case "FileWait":
		return n >= 4
	case "FileSeen":
		return n >= 5
	case "Member":
		return n >= 30
	case "Usage":
		return n >= 8
	}
	return false
}

// isLevel3Field tells whether d is a field of a stored record that feature level 2 does not have.
func isLevel3Field(d protoreflect.FieldDescriptor) bool {
	return isAddedField(d, firstLevel3Field) || isLevel4Field(d)
}

// isLevel4Field tells whether d is a field that feature level 3 does not have.
func isLevel4Field(d protoreflect.FieldDescriptor) bool {
	// firstLevel4Field marks all fields of a message from some number on. It cannot cover these three, because their numbers are
	// lower than those of a Command's older operations.
	isAddedByName := d.Name() == "under_item" || d.Name() == "with_report" || d.Name() == "takes_attachments"
	return isAddedField(d, firstLevel4Field) || isLevel5Field(d) || isAddedByName
}

// isLevel5Field tells whether d is a field that feature level 4 does not have.
func isLevel5Field(d protoreflect.FieldDescriptor) bool {
	return isAddedField(d, firstLevel5Field) || isLevel6Field(d)
}

// isLevel6Field tells whether d is a field that feature level 5 does not have.
func isLevel6Field(d protoreflect.FieldDescriptor) bool {
	return isAddedField(d, firstLevel6Field) || isLevel7Field(d)
}

// isLevel7Field tells whether d is a field that feature level 6 does not have.
func isLevel7Field(d protoreflect.FieldDescriptor) bool {
	return isAddedField(d, firstLevel7Field) || d.Name() == "stripped" || d.FullName() == "raftboard.board.v1.Command.trace"
}

func isAddedField(d protoreflect.FieldDescriptor, firstAdded map[protoreflect.Name]protoreflect.FieldNumber) bool {
	if d.ContainingMessage().Name() == "SnapshotRecord" && d.ContainingOneof() == nil {
		// Only the fields of the oneof, which are the kinds of record, count. The field "note" has a higher number than those,
		// and would otherwise be taken for a new kind.
		return false
	}
	first, extended := firstAdded[d.ContainingMessage().Name()]
	return extended && d.Number() >= first
}

// constant: for each stored message that feature level 3 extends, the number of the first field that it adds.
var firstLevel3Field = map[protoreflect.Name]protoreflect.FieldNumber{
	"Backlog":        5,
	"Enqueue":        4,
	"ClusterSet":     2,
	"SnapshotRecord": 72,
	"ClusterRecord":  12,
	"Node":           9,
	"Credential":     15,
	"Claim":          7,
	"ClaimNext":      6,
	"Lease":          36,
	"Item":           10,
	"Release":        4,
	"Purge":          7,
	"Command":        170,
	"Ended":          8,
	"Kept":           19,
	"Wait":           15,
	"Post":           10,
	"FileSeen":       6,
	"FileView":       3,
	"FileCreate":     10,
	"FileInsert":     10,
	"FileDelete":     10,
}

// constant: the same for feature level 4.
var firstLevel4Field = map[protoreflect.Name]protoreflect.FieldNumber{
	"Lease":          48,
	"Command":        190,
	"TxnOp":          16,
	"Removed":        3,
	"RemovedGroup":   5,
	"SnapshotRecord": 75,
	"RestorePart":    6,
	"Previous":       10,
	"Retried":        6,
	"MarkRead":       3,
	"Selection":      7,
	"Entry":          21,
	"Loop":           20,
	"LoopOpen":       5,
	"BoardSettings":  22,
	"RetryItems":     3,
	"Post":           12,
	"Message":        16,
	"Set":            12,
	"Append":         11,
	"Item":           12,
	"Complete":       7,
	"EditItems":      9,
	"ClusterSet":     3,
	"ClusterRecord":  14,
}

// constant: the same for feature level 5.
var firstLevel5Field = map[protoreflect.Name]protoreflect.FieldNumber{
	"Release":        5,
	"SnapshotRecord": 86,
	"Lease":          52,
	"Usage":          9,
	"DaySeries":      1,
	"Previous":       12,
	"Process":        7,
	"FailureStreak":  13,
	"Firing":         13,
	"Trigger":        14,
	"TriggerAdd":     7,
	"Stall":          1,
	"QueueRule":      11,
	"QueueSet":       7,
	"AttemptLog":     20,
	"FollowUp":       11,
	"RemovedGroup":   7,
	"Tally":          18,
	"Enqueue":        5,
	"Attachment":     5,
	"ItemReview":     5,
	"Review":         5,
	"FailedFiles":    1,
	"Command":        200,
	"RetryItems":     4,
}

// constant: the same for feature level 6.
var firstLevel6Field = map[protoreflect.Name]protoreflect.FieldNumber{
	"BoardSettings":   26,
	"Previous":        14,
	"Stall":           9,
	"Trigger":         16,
	"AttemptCounts":   3,
	"AttemptLog":      28,
	"Fail":            6,
	"FailureStreak":   20,
	"Lease":           53,
	"Node":            10,
	"Offer":           6,
	"QueueSet":        9,
	"Spending":        10,
	"Spent":           4,
	"Release":         9,
	"StoreSteps":      4,
	"WorkerHistory":   9,
	"WorkerPolicy":    5,
	"AddCounts":       1,
	"Command":         210,
	"Count":           3,
	"UnlistedAttempt": 4,
	"ClusterSet":      4,
	"ClusterRecord":   15,
	"Event":           61,
	"InputGaps":       6,

	"TriggerAdd":       8,
	"Schedule":         1,
	"ScheduleProgress": 1,
	"ScheduleDue":      1,

	"SnapshotRecord": 90,
	"Enqueue":        6,
	"Item":           13,
	"RemovedGroup":   8,
	"WaitFor":        1,
	"RepeatChildren": 1,
	"JobWait":        1,
	"Awaited":        1,
}

// constant: the same for feature level 7.
var firstLevel7Field = map[protoreflect.Name]protoreflect.FieldNumber{
	"Actor":            5,
	"Ancestry":         6,
	"AskedKeys":        1,
	"AttachmentSweep":  4,
	"AttemptLog":       29,
	"Awaited":          17,
	"Backlog":          7,
	"BudgetCharge":     5,
	"CancelItems":      4,
	"ClusterRecord":    16,
	"Command":          220,
	"EditItems":        10,
	"Entry":            25,
	"File":             17,
	"FollowUp":         15,
	"EachChange":       1,
	"EachLimits":       1,
	"OwnLimits":        1,
	"BudgetName":       1,
	"Hooked":           6,
	"InputGaps":        7,
	"LeaseScope":       1,
	"StoredPiece":      1,
	"Invalidation":     10,
	"Item":             14,
	"JobRights":        1,
	"ItemCounts":       4,
	"JobStep":          9,
	"JobWait":          33,
	"Lineage":          15,
	"PatternRun":       6,
	"PhaseData":        11,
	"Posted":           5,
	"Previous":         16,
	"QueueRule":        13,
	"QueueSet":         10,
	"RetryItems":       5,
	"Loop":             21,
	"MarkRead":         6,
	"Namespace":        15,
	"Retries":          10,
	"ScheduleProgress": 7,
	"Selection":        8,
	"SnapshotRecord":   95,
	"Spending":         16,
	"StoredFile":       9,
	"Stripped":         1,
	"Upload":           9,
	"Tally":            19,
	"TriggerAdd":       9,
	"WaitFor":          8,
	"WorkStep":         7,
}

// RecordLevel is the feature level that a cluster needs in order to store a record.
// The kinds of follow-up are numbered in the order in which they were added: triggersLeft is the last kind of level 4,
// stepsLeft the last of level 5, and waitsLeft the last of level 6.
func RecordLevel(r *boardpb.SnapshotRecord) uint32 {
	switch {
	case r.GetFollowUp().GetKind() > waitsLeft, isIntervalWithZone(r.GetTrigger().GetSchedule()), hasField(r.ProtoReflect(), isLevel7Field):
		return Level7
	case r.GetFollowUp().GetKind() > stepsLeft, hasField(r.ProtoReflect(), isLevel6Field):
		return Level6
	case r.GetFollowUp().GetKind() > triggersLeft, hasField(r.ProtoReflect(), isLevel5Field):
		return Level5
	case isAttemptPosition(r), hasField(r.ProtoReflect(), isLevel4Field):
		return Level4
	case isOfPathLock(r), hasField(r.ProtoReflect(), isLevel3Field):
		return Level3
	case hasField(r.ProtoReflect(), isLevel2Field):
		return Level2
	}
	return 1
}

// hasField tells whether a message sets a field, at any depth, that passes the test "is".
func hasField(m protoreflect.Message, is func(protoreflect.FieldDescriptor) bool) (found bool) {
	m.Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		found = is(d)
		switch {
		case found, d.Message() == nil: // there is no need, or no nested message, to descend into
		case d.IsList():
			for i := 0; i < v.List().Len() && !found; i++ {
				found = hasField(v.List().Get(i).Message(), is)
			}
		default:
			found = hasField(v.Message(), is)
		}
		return !found
	})
	return found
}
