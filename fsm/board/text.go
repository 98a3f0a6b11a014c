package board

import (
	"cmp"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// Explain fills in what a Result says in words, from its fields alone: a remembered
// result has no words, and must say the same when it is given again. Texts to others
// never hold what an agent wrote (SPEC F-16): keys, names and numbers only.
//
// The functions that it calls give the hint as a template of package hint, with the arguments of hintArgument.
func Explain(r *boardpb.Result) *boardpb.Result {
	if strings.HasPrefix(r.Field, FieldUncounted) {
		explainUncounted(r)
	}
	if r.Message != "" || r.Outcome == boardpb.Outcome_OUTCOME_OK {
		return r
	}
	switch r.Message, r.Hint = explainOutdated(r); {
	case r.Field == boardpb.FieldAnswerFull:
		r.Message, r.Hint = explainAnswerFull()
	case r.PassedOver():
		explainPassedOver(r)
	case r.Field == boardpb.FieldRunsAlone:
		first := boardpb.RunsAlone(r.Key) // a repeated answer has lost its text
		r.Message, r.Hint = first.Message, first.Hint
	case r.Message != "":
	case isOfReview(r):
		r.Message, r.Hint = explainReview(r)
	case r.Code != boardpb.Code_CODE_UNSPECIFIED:
		r.Message, r.Hint = explainCode(r)
	default:
		r.Message, r.Hint = explainOutcome(r)
	}
	if _, phase := state.PhaseOf(r.Key); phase {
		explainPhase(r)
	}
	explainArchive(r)
	if strings.Contains(r.Hint, "{") { // the frequent refusals name no action
		hint.Set(r, hint.Fill(r.Hint, func(name string) string { return hintArgument(r, name) }))
	}
	r.Message += lostLeaseText(r)
	if n := len(r.InTheWay); n > 0 {
		r.Message += fmt.Sprintf("; nothing was claimed, %d in the way: %s", n, strings.Join(r.InTheWay[:min(n, namedInText)], ", "))
	}
	return r
}

func hintArgument(r *boardpb.Result, name string) string {
	switch name {
	case "$key":
		return r.Key
	case "$rule":
		return r.Rule
	case "$field":
		return r.Field
	case "$version":
		return fmt.Sprint(r.Version)
	case "$phase":
		id, _ := state.PhaseOf(r.Key)
		return id
	case "$desk": // empty for the default one
		if r.Field == state.DeskOf("") {
			return ""
		}
		return r.Field
	case "$thread":
		if thread, is := state.MessageOf(r.Key); is {
			return fmt.Sprint(thread)
		}
		return ""
	}
	return name
}

// KeptByGrace describes a lease whose time is up and that nobody else can take yet.
const KeptByGrace = "kept until the grace after the election ends"

// namedInText bounds the keys that a text names; the answer has them all.
const namedInText = 8

func explainOutcome(r *boardpb.Result) (message, hint string) {
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_CONFLICT:
		return explainConflict(r)
	case boardpb.Outcome_OUTCOME_ESCALATED:
		return explainEscalated(r)
	case boardpb.Outcome_OUTCOME_NOT_SEEN:
		return explainNotSeen(r)
	case boardpb.Outcome_OUTCOME_HELD:
		if r.RetryAfterMs > 0 {
			return fmt.Sprintf("%s is held by %s (generation %d): %s, in %s", r.Key, r.Holder, r.Generation, KeptByGrace, span(r.RetryAfterMs)), "try again then"
		}
		return fmt.Sprintf("%s is held by %s (generation %d, %s left)", r.Key, r.Holder, r.Generation, span(r.ExpiresInMs)),
			"take other work with claim_next, or try again when the time is up"
	case boardpb.Outcome_OUTCOME_DONE:
		return fmt.Sprintf("%s is done, by %s (generation %d)", r.Key, r.Holder, r.Generation),
			"take other work; an orchestrator may retry it"
	case boardpb.Outcome_OUTCOME_NOT_READY:
		if len(r.Missing) > 0 || r.Field == FieldDependencies || r.Field == FieldExpected {
			return explainMissing(r)
		}
		if r.Field == fieldParked {
			message = r.Key + " is parked"
			if r.Attempts > 0 {
				message = fmt.Sprintf("%s is parked after attempt %d", r.Key, r.Attempts)
			}
			return message, "take other work; an orchestrator, supervisor or operator may retry it"
		}
		return fmt.Sprintf("%s may be claimed again in %s", r.Key, span(r.RetryAfterMs)), "take other work, or try again then"
	case boardpb.Outcome_OUTCOME_PENDING:
		return "it waits on the board", "repeat it under the same identity to hear what comes of it; any node will do"
	case boardpb.Outcome_OUTCOME_CANCELLED:
		return "it waits no longer, and nothing came of it", "ask again"
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		if r.File.GetWoken() {
			return "nothing happened that concerns you", "go on, or wait again"
		}
		if r.Holder != "" {
			return fmt.Sprintf("%s is still held by %s", r.Key, r.Holder), "take other work with claim_next, or wait again"
		}
		if r.Next > 0 {
			return fmt.Sprintf("none of the next %d items matches %s, and the queue is longer", state.ClaimScan, r.Key),
				fmt.Sprintf("claim again with after %d", r.Next)
		}
		c := r.Counts
		if c == nil { // given again: the counts of then are not kept
			return "nothing to claim", "try again later; items that expire, fail or are released come back"
		}
		message = fmt.Sprintf("nothing to claim: %d held, %d delayed, %d parked, %d done", c.GetHeld(), c.GetDelayed(), c.GetParked(), c.GetDone())
		if c.Blocked > 0 {
			message += fmt.Sprintf(", %d blocked", c.Blocked)
		}
		if c.Cancelled > 0 {
			message += fmt.Sprintf(", %d cancelled", c.Cancelled)
		}
		if r.Field == fieldOwed {
			return message + "; triggers wait for room on the board to post more", "make room with {purge-done PATTERN}, or raise max_board_bytes"
		}
		if r.Open {
			return message, "claim with a wait: the queue is open, so more items are coming"
		}
		if c.Parked > 0 && c.Held+c.Delayed == 0 {
			return message, "parked items do not come back by themselves; {claims-parked} says why they are parked"
		}
		return message, "try again later; items that expire, fail or are released come back"
	}
	return "", ""
}

func explainConflict(r *boardpb.Result) (message, hint string) {
	if _, phase := state.PhaseOf(r.Key); phase {
		return explainOverlap(r)
	}
	if r.Field == FieldHook {
		return "the file changed each time before this node's rules were applied to what it would hold; nothing was written", "try again"
	}
	if r.Field == FieldToken {
		return "this was committed before, or the conversation was begun anew", "ask for the delta again: it shows what is new since"
	}
	if r.Field == fieldOnce {
		return fmt.Sprintf("%s exists at version %d (by %s), and is written once", r.Key, r.Version, r.Author), "leave it as it is; only an operator may delete it"
	}
	guard := ""
	if r.FailedGuard != nil {
		guard = fmt.Sprintf("guard %d: ", *r.FailedGuard)
	}
	switch {
	case r.Field == fieldExists:
		message = fmt.Sprintf("%s%s does not exist. Re-read and reconcile", guard, r.Key)
	case r.Field == fieldAbsent:
		message = fmt.Sprintf("%s%s exists, at version %d (by %s). Re-read and reconcile", guard, r.Key, r.Version, r.Author)
	case r.Version == 0:
		message = fmt.Sprintf("%s%s does not exist, you named version %d. Re-read and reconcile", guard, r.Key, r.YourVersion)
	case r.Field == fieldDeleted:
		message = fmt.Sprintf("%s%s was deleted at version %d (by %s), you named %d. Re-read and reconcile", guard, r.Key, r.Version, r.Author, r.YourVersion)
	case r.YourVersion == 0 && r.FailedGuard == nil:
		message = fmt.Sprintf("%s exists at version %d (by %s), and no version was named. Re-read and reconcile", r.Key, r.Version, r.Author)
	default:
		message = fmt.Sprintf("%s%s is at version %d (by %s), you named %d. Re-read and reconcile", guard, r.Key, r.Version, r.Author, r.YourVersion)
	}
	return message, fmt.Sprintf("read it, merge, and write again with if_version %d", r.Version)
}

// The cases of a conflict, in Result.Field.
const (
	fieldDeleted = "deleted"
	fieldExists  = "exists"
	fieldAbsent  = "absent"
)

// fieldParked is the case of `not_ready` that no time ends.
const fieldParked = "parked"

// The cases of `forbidden`, in Result.Field.
const (
	fieldOwner  = "owner"
	fieldWriter = "writer"
	fieldLoop   = "loop"
	fieldOnce   = "once"
	fieldLine   = "one_line"
	fieldAuthor = "author"
	fieldData   = "data"   // of a too_large: all that a phase would hold
	fieldStored = "stored" // of a wrong_state: keys that a new table has no place for
)

func explainCode(r *boardpb.Result) (message, hint string) {
	switch r.Code {
	case boardpb.Code_CODE_STALE_LEASE:
		if r.Field == fieldRemoved {
			return fmt.Sprintf("stale lease generation %d of %s: the item was erased or purged", r.YourGeneration, r.Key), "stop this work, and store nothing of it"
		}
		return fmt.Sprintf("stale lease generation %d of %s: it was claimed again or taken away, the generation is now %d", r.YourGeneration, r.Key, r.Generation),
			"stop this work; keep what you found as a result with for_claim"
	case boardpb.Code_CODE_LEASE_EXPIRED:
		return fmt.Sprintf("the lease of %s (generation %d) expired; nobody has claimed it since", r.Key, r.Generation),
			"claim it again: you get the next generation, and `previous` names your partial work"
	case boardpb.Code_CODE_NO_LEASE:
		if r.YourGeneration == 0 {
			return fmt.Sprintf("%s is written under a lease, and no generation was named", r.Key), "claim it, and name the generation you get"
		}
		return fmt.Sprintf("generation %d of %s has ended; nobody holds it", r.YourGeneration, r.Key), "claim it again, unless it is done"
	case boardpb.Code_CODE_NOT_HOLDER:
		return fmt.Sprintf("generation %d of %s is held by %s, in another loop than yours", r.Generation, r.Key, r.Holder),
			"only the loop that claimed it may write; takeover ends another loop of your own name"
	case boardpb.Code_CODE_FORBIDDEN:
		return explainForbidden(r)
	case boardpb.Code_CODE_UNDECLARED_NAMESPACE:
		return fmt.Sprintf("%s matches no declared namespace", r.Key), "see the table: {schema}"
	case boardpb.Code_CODE_WRONG_MODE:
		if strings.HasPrefix(r.Field, surfaceLead) {
			return "this board is " + r.Field, "take another board; an operator changes it in the settings"
		}
		return fmt.Sprintf("namespace %s does not take this operation: it is %s", r.Namespace, r.Field), "retrying can never succeed; see: {schema}"
	case boardpb.Code_CODE_LIMIT_SCHEMA:
		return explainSchema(r)
	case boardpb.Code_CODE_WRONG_STATE:
		if _, phase := state.PhaseOf(r.Key); phase {
			return explainPhaseState(r)
		}
		if r.Field == fieldStored {
			return fmt.Sprintf("the new table would leave %d stored keys without their namespace or mode, %s first", r.Got, r.Key),
				"delete them first, or keep their namespace in the table"
		}
		return fmt.Sprintf("%s is %s, which does not allow this", r.Key, r.Field), "look at it first: {claims}"
	case boardpb.Code_CODE_TOO_LARGE:
		if r.Field == fieldData {
			return fmt.Sprintf("%s would have %d bytes of data, at most %d", r.Key, r.Got, r.Limit), "delete keys that nobody needs, or store references"
		}
		return fmt.Sprintf("a value of %d bytes, the limit is %d (setting max_value_bytes)", r.Got, r.Limit),
			"store a reference, or raise the setting, on the key's namespace if that has its own: {board-settings}"
	case boardpb.Code_CODE_RESET:
		return fmt.Sprintf("this board is another incarnation (%s, at rev %d): what you know of its numbers does not hold", r.Incarnation, r.Rev),
			"it was restored or created again, so restart your worker, or begin your read or watch afresh"
	case boardpb.Code_CODE_BAD_REQUEST:
		if r.Field == fieldGeneration {
			return fmt.Sprintf("generation %d of %s was never granted; the newest is %d", r.YourGeneration, r.Key, r.Generation), "name the generation that claim answered"
		}
		if r.Field == FieldLine || r.Field == FieldViewRange {
			return fmt.Sprintf("%s: line %d is asked for, and the file has %d", r.Field, r.Got, r.Limit), "view the file"
		}
		if r.Field == fieldLine {
			return fmt.Sprintf("%s takes one line for each item, and the value has a line break", r.Key), "say it on one line, or append one item for each line"
		}
		switch r.Field {
		case FieldParent:
			return explainParent(r)
		case "after_rev": // of a wait
			return fmt.Sprintf("after_rev: the board is at rev %d, and %d is named", r.Limit, r.Got), "name the rev of an earlier answer"
		case "at_rev", "before_rev", "max_changes": // of commands of the cluster
			return fmt.Sprintf("%s: %d is too much, at most %d", r.Field, r.Got, r.Limit), "name less"
		}
		return fmt.Sprintf("%s: not taken here", r.Field), "see the table: {schema}"
	}
	return explainIdentity(r)
}

// hintFull names the ways to make room on a board.
const hintFull = "save what you need, then remove finished items with {purge-done '**'}; or delete keys, or raise max_board_bytes with {board-settings}"

const fieldGeneration = "generation"

func explainForbidden(r *boardpb.Result) (message, hint string) {
	switch r.Field {
	case fieldOwner:
		return fmt.Sprintf("%s is owned by %s", r.Key, r.Holder), "write below your own name"
	case fieldWriter:
		return fmt.Sprintf("%s is written only by %s", r.Key, r.Holder), "ask that writer, or post a finding"
	case fieldLoop:
		return "that loop belongs to another principal", "open a loop of your own"
	case fieldAuthor:
		return fmt.Sprintf("%s was written by %s: its author, an orchestrator, a supervisor or an operator may invalidate it", r.Key, r.Holder),
			"write a finding of your own that cites it and says why"
	case FieldHook:
		return "the rules of this node do not allow it", hintHook
	case fieldOnce:
		return fmt.Sprintf("%s is written once", r.Key), "an operator may delete it"
	}
	return fmt.Sprintf("this needs the role %s", r.Field), "ask someone who has it"
}

// explainIdentity covers what is refused before or beside the operation itself.
func explainIdentity(r *boardpb.Result) (message, hint string) {
	switch r.Code {
	case boardpb.Code_CODE_NOT_FOUND:
		if r.Field == fieldAwaited {
			return explainAwaited(r)
		}
		if _, file := state.FileOf(r.Key); file || strings.HasPrefix(r.Key, state.FilesRoot) {
			return fmt.Sprintf("%s was not found", strings.TrimPrefix(r.Key, "file:")), "view " + state.FilesRoot + ": it lists the files there are"
		}
		if strings.HasPrefix(r.Field, "credential ") {
			return r.Field + " was not found", "it goes by its ID, not its name: {token-list}"
		}
		return fmt.Sprintf("%s was not found", cmp.Or(r.Key, r.Loop, r.Field, "it")), "{list} shows what is there"
	case boardpb.Code_CODE_EXISTS:
		return fmt.Sprintf("%s exists already", cmp.Or(r.Key, r.Field, "it")), "choose another name"
	case boardpb.Code_CODE_EXPIRED_REQUEST:
		return fmt.Sprintf("this request (seq %d) is below the floor %d of its loop: it is never run", r.Got, r.Limit), "take a new seq"
	case boardpb.Code_CODE_REQUEST_ID_REUSED:
		return "this identity was used for another request", "a new request takes a new seq or key"
	case boardpb.Code_CODE_LOOP_ENDED:
		return fmt.Sprintf("loop %s has ended: the command was not run and never will be", r.Loop), "open a new loop"
	case boardpb.Code_CODE_LIMIT_IN_FLIGHT:
		return fmt.Sprintf("seq %d is too far ahead: at most %d above the floor", r.Got, r.Limit), "wait for answers, or use another loop"
	case boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS:
		return fmt.Sprintf("%d idempotency keys within the hour, at most %d", r.Got, r.Limit), "let the client make the keys, number the commands of a loop (seq), or wait"
	case boardpb.Code_CODE_LIMIT_LEASES:
		return fmt.Sprintf("the loop holds %d leases, at most %d", r.Got, r.Limit), "finish some, or open another loop"
	case boardpb.Code_CODE_LIMIT_BOARD_BYTES:
		if namesBudget(r) {
			return explainBudget(r)
		}
		return fmt.Sprintf("the board is full: %d bytes, at most %d", r.Got, r.Limit) + explainWaits(r), hintFull
	case boardpb.Code_CODE_COMPACTED:
		return explainCompacted(r)
	case boardpb.Code_CODE_STOPPING:
		return fmt.Sprintf("board %s was closed at rev %d: it can be read, and takes no writes", r.Field, r.Limit),
			"go on in a copy: {board-fork $field}"
	case boardpb.Code_CODE_LIMIT_BOARDS:
		return fmt.Sprintf("the cluster has %d boards, which is the limit", r.Limit), "delete one that is no longer needed: {board-delete NAME}"
	case boardpb.Code_CODE_LIMIT_TXN, boardpb.Code_CODE_LIMIT_NAMESPACES,
		boardpb.Code_CODE_LIMIT_CITES:
		return fmt.Sprintf("%s: %d, at most %d", CodeName(r.Code), r.Got, r.Limit), "use fewer"
	case boardpb.Code_CODE_LIMIT_LOOPS:
		return fmt.Sprintf("the board has %d loops, which is the limit", r.Got), "try again when some have ended, or close one: {loop-close LOOP}"
	case boardpb.Code_CODE_LIMIT_WAITS:
		if r.Field == "watch" {
			return fmt.Sprintf("the waits of this board would watch %d patterns, at most %d", r.Got, r.Limit), "watch fewer, or one that is wider"
		}
		return fmt.Sprintf("%d waits of this %s already, at most %d", r.Got, r.Field, r.Limit), "let one end first"
	case boardpb.Code_CODE_RATE_LIMITED, boardpb.Code_CODE_NO_MATCH, boardpb.Code_CODE_MULTIPLE_MATCHES, boardpb.Code_CODE_IS_DIRECTORY,
		boardpb.Code_CODE_PATH_CONFLICT, boardpb.Code_CODE_FENCE_TAG, boardpb.Code_CODE_LIMIT_FILES:
		return explainFile(r)
	case boardpb.Code_CODE_NOT_INITIALIZED, boardpb.Code_CODE_WATERMARK_REGRESSION, boardpb.Code_CODE_PRESENT_SET_OVERFLOW, boardpb.Code_CODE_TOO_MANY_CONVERSATIONS,
		boardpb.Code_CODE_DIGEST_EMPTY, boardpb.Code_CODE_DIGEST_TOO_LARGE, boardpb.Code_CODE_DIGEST_REGRESSED:
		return explainShown(r)
	case boardpb.Code_CODE_INTERNAL:
		return "the command failed inside the state machine; nothing was changed", "report it with the log of a node"
	}
	return CodeName(r.Code), ""
}

// OutcomeName is an outcome as it is written in answers: "not_seen".
func OutcomeName(o boardpb.Outcome) string {
	return strings.ToLower(strings.TrimPrefix(o.String(), "OUTCOME_"))
}

// CodeName is a code as it is written in answers: "stale_lease".
func CodeName(c boardpb.Code) string {
	return strings.ToLower(strings.TrimPrefix(c.String(), "CODE_"))
}

// ModeName is a mode as it is written in tables: "append".
func ModeName(m boardpb.Mode) string {
	return strings.ToLower(strings.TrimPrefix(m.String(), "MODE_"))
}

// span writes milliseconds as a person reads them.
func span(ms int64) string {
	switch {
	case ms < 1000:
		return fmt.Sprintf("%d ms", max(ms, 0))
	case ms < 60_000:
		return fmt.Sprintf("%.1f s", float64(ms)/1000)
	}
	if ms > 86_400_000 {
		return fmt.Sprintf("%dd%02dh", ms/86_400_000, ms%86_400_000/3_600_000)
	}
	return fmt.Sprintf("%dm%02ds", ms/60_000, ms%60_000/1000)
}

// endName is how a lease ended as it is written in answers: "expired".
func endName(e boardpb.EndedBy) string {
	return strings.ToLower(strings.TrimPrefix(e.String(), "ENDED_BY_"))
}

// StateName is a lease's state as it is written in answers: "held".
func StateName(s boardpb.LeaseState) string {
	return strings.ToLower(strings.TrimPrefix(s.String(), "LEASE_STATE_"))
}
