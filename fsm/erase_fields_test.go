package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// A fate says what an erasure does about a stored text.
type fate string

const (
	// The manual tells users that these stay.
	isName          fate = "a key, a path, a name or an id, a hash of those, or the board's own words and numbers"
	isConfiguration fate = "configuration, which whoever has set it can change or remove"

	goesWithKey     fate = "erased with its key or item; the random walk must meet it"
	goesWithRecord  fate = "erased with its message, file or phase"
	isCleared       fate = "a hash of erased text, which the erasure clears"
	isBlanked       fate = "a text of an event, which is blanked with the event's record; the random walk must meet it"
	isAwaited       fate = "a part of a running command, whose end an erasure waits for"
	endsByItself    fate = "gone after a bounded time"
	goesWithItsFile fate = "gone once the store has deleted the attached file"
)

// textFates has each field of text or bytes that the state stores, by fate and message. A field that is a message may be listed for all
// that is in it.
var textFates = map[fate]map[protoreflect.Name]string{
	goesWithKey: {
		"Attachment":   "name",
		"AttemptLog":   "progress",
		"Awaited":      "reason",
		"Entry":        "value source summary",
		"Firing":       "value reason source",
		"Invalidation": "reason",
		"JobStep":      "value",
		"Lease":        "reason",
		"Offer":        "result",
		"Output":       "data",
		"Previous":     "reason",
		"QueueRule":    "reason",
		"Retried":      "note",
		"ReviewNote":   "note",
		"StoredPiece":  "data",
	},
	goesWithRecord: {
		"AuditRecord":   "keys_modified reason",
		"Author":        "label",
		"ExpectedKey":   "key type",
		"File":          "text",
		"FileChange":    "removed added",
		"Message":       "content",
		"Phase":         "name",
		"PhaseConflict": "overlap local current",
		"PhaseData":     "data",
		"Posted":        "sidecar",
	},
	isCleared: {"Awaited": "input_sum", "Digest": "source_hash", "Kept": "body_hash"},
	isBlanked: {"Event": "reason call_id idempotency_key label"},
	isAwaited: {"FollowUp": "command", "Job": "command", "SnapshotRecord": "fork_source"},
	endsByItself: {
		"RestorePart": "data data_sha256",
		"Wait":        "call_id",
	},
	goesWithItsFile: {"Attachment": "sha256 ticket", "StoredFile": "sha256 ticket", "Upload": "sha256"},
	isConfiguration: {
		"BoardHead":      "settings",
		"Pointer":        "name value",
		"Schedule":       "cron tz value",
		"SnapshotHeader": "cluster",
		"Job":            "cluster",
	},
	isName: {
		"Ancestry":         "ref refs patterns unlisted",
		"AskedKeys":        "bits",
		"AttemptLog":       "key shares_key covers",
		"AuditRecord":      "agent acting_for loop phase strategy execution",
		"Author":           "id",
		"Awaited":          "key name item assignee by result_ref input_ref step",
		"Backlog":          "id queues last_key",
		"BoardHead":        "name incarnation execution",
		"BudgetCharge":     "pattern name",
		"Claim":            "key keys",
		"ClaimNext":        "pattern",
		"ConflictBy":       "principal",
		"ConflictCount":    "key",
		"Count":            "name",
		"DaySeries":        "pattern earlier",
		"Digest":           "produced_by",
		"DigestAt":         "digest",
		"EachChange":       "holds_from",
		"Ended":            "key told_key",
		"EndedRun":         "pattern",
		"Entry":            "key author acting_for loop cites execution chain",
		"Event":            "author acting_for loop key to holder execution",
		"Execution":        "id author acting_for",
		"ExpirySweep":      "key",
		"FailureStreak":    "worker pattern keys loop probe_key",
		"File":             "path author acting_for loop execution other_author moved_from",
		"FileSeen":         "loop",
		"FileWait":         "watch",
		"Firing":           "ref key author chain",
		"Floor":            "key",
		"FollowUp":         "key from edges needs cause_item",
		"GroupStrikes":     "prefix",
		"GroupTurn":        "id",
		"InputGaps":        "outdated_by doubtful_source",
		"Invalidation":     "ref author acting_for loop execution",
		"ItemCounts":       "key names",
		"RemovedCounts":    "pattern",
		"ItemRef":          "key",
		"ItemReview":       "key",
		"JobStep":          "key name author",
		"JobWait":          "key name items_sum patterns circle newest_work kept_work doubtful_wait outdated_by forgotten",
		"Kept":             "id key who field steps",
		"Lease":            "key owner loop result_ref partial_refs execution needs assignee after poster lock_for repeated_step finished_on wait first_assignee kept_work doubtful_wait",
		"LeaseRef":         "key",
		"Lineage":          "cause_item chain parent_poster feeder spared_for held_up_by outdated_job feeds trace_parent trace_state",
		"LockPaths":        "paths",
		"LeaseScope":       "key secret_sum keys principal acting_for credential",
		"Loop":             "id principal nonce parent label ended_why held_together credential",
		"Member":           "name status turn_loop",
		"MemberRefusals":   "reason",
		"Message":          "desk cites acting_for loop execution",
		"NoteRate":         "principal",
		"Offer":            "worker results_key cites repeated_step",
		"PastPhase":        "execution",
		"PatternRun":       "earlier_from",
		"PatternRuns":      "pattern",
		"Phase":            "id owner dependencies author acting_for loop execution",
		"PhaseConflict":    "id phase raised_by acting_for loop resolution resolved_by execution",
		"PhaseData":        "phase author acting_for loop execution",
		"PhaseInput":       "phase",
		"Pointer":          "author",
		"Previous":         "owner loop partial_refs input_ref outdated_refs",
		"Process":          "host worker_id pattern",
		"QueueBudget":      "name",
		"QueueRule":        "pattern author each_of group",
		"OwnLimits":        "per_job",
		"BudgetName":       "name",
		"ReadPair":         "reader author",
		"Reader":           "principal loop",
		"Readers":          "ref",
		"RemovedGroup":     "prefix",
		"RestorePart":      "restore",
		"Retried":          "by result_ref worker input_ref",
		"Rounds":           "reviewer",
		"ScheduleProgress": "last_item paused_by",
		"SnapshotHeader":   "digest",
		"SnapshotRecord":   "board",
		"Spending":         "last_ending lenders",
		"Stall":            "cause reason",
		"StallNotices":     "causes",
		"Steered":          "id told from",
		"StoredFile":       "owner upload boards awaited_by",
		"StoredPiece":      "key step",
		"Tally":            "outdated_keys",
		"Trigger":          "name on post author from_key",
		"UnlistedAttempt":  "owner",
		"Upload":           "id owner board principal",
		"Usage":            "pattern",
		"Wait":             "principal acting_for loop idempotency_key credential",
		"WatchCursor":      "pattern",
		"Watermark":        "principal desk",
		"WorkerHistory":    "proven_slots",
	},
}

// tablesWithText are the kinds of snapshot record that hold a field which an erasure must deal with. A new table may reuse a
// message that textFates has already, and its records need code of their own all the same.
const tablesWithText = `attempt_log audit awaited entry event file file_change firing follow_up fork_source group_rule invalidation item_review job
	job_step kept lease past_phase phase phase_conflict phase_data phase_state piece posted queue_rule restore_part spared stored_file upload wait`

func nameOfField(d protoreflect.FieldDescriptor) string {
	return string(d.ContainingMessage().Name()) + "." + string(d.Name())
}

// declaredFates indexes textFates by nameOfField.
func declaredFates(t testing.TB) map[string]fate {
	fates := map[string]fate{}
	for how, messages := range textFates {
		for message, fields := range messages {
			for field := range strings.FieldsSeq(fields) {
				name := string(message) + "." + field
				if fates[name] != "" {
					t.Errorf("%s has two fates", name)
				}
				fates[name] = how
			}
		}
	}
	return fates
}

// storedTexts visits the fields at and below d that are text or bytes, or that have a fate.
func storedTexts(d protoreflect.FieldDescriptor, fates map[string]fate, each func(name string)) {
	switch name := nameOfField(d); {
	case fates[name] != "", d.Kind() == protoreflect.StringKind, d.Kind() == protoreflect.BytesKind:
		each(name)
	case d.Message() != nil:
		for i := range d.Message().Fields().Len() {
			storedTexts(d.Message().Fields().Get(i), fates, each)
		}
	}
}

func TestEveryStoredTextSaysHowItIsErased(t *testing.T) {
	t.Parallel()
	fates, met, tables := declaredFates(t), map[string]bool{}, map[string]bool{}
	for _, stored := range []protoreflect.ProtoMessage{new(boardpb.SnapshotHeader), new(boardpb.SnapshotRecord)} {
		fields := stored.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			storedTexts(fields.Get(i), fates, func(name string) {
				if fates[name] == "" && !met[name] {
					t.Errorf("%s is stored, and nothing says how it is erased. If it can hold a user's text, remove that in fsm/erase. "+
						"Then add it to textFates", name)
				}
				met[name] = true
				if stays := fates[name] == isName || fates[name] == isConfiguration; !stays {
					tables[string(fields.Get(i).Name())] = true
				}
			})
		}
	}
	for name := range fates {
		if !met[name] {
			t.Errorf("textFates has %s, which is not stored", name)
		}
	}
	if got, want := slices.Sorted(maps.Keys(tables)), strings.Fields(tablesWithText); !slices.Equal(got, want) {
		t.Errorf("these tables can hold a user's text: %v. Make fsm/erase remove it from each, and then update tablesWithText", got)
	}
}
