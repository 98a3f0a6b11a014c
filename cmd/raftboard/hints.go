package main

import (
	"fmt"
	"os"
	"path"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// inWords gives an answer of the board the hint of the command line: the board's own speaks
// to callers of its protocol and names their fields, this one names commands and flags. What
// has no entry here keeps its hint.
func inWords(r *boardpb.Result) *boardpb.Result {
	hint := hintOf(r)
	if hint == "" || hint == r.GetHint() {
		return r
	}
	r = proto.CloneOf(r)
	r.Hint = hint
	return r
}

func hintOf(r *boardpb.Result) string {
	key := r.GetKey()
	if id, phase := state.PhaseOf(key); phase {
		return phaseHint(r, id)
	}
	if number, file := state.FileOf(key); file {
		return fileHint(r, state.FileID(number))
	}
	switch r.GetOutcome() {
	case boardpb.Outcome_OUTCOME_CONFLICT:
		return conflictHint(r)
	case boardpb.Outcome_OUTCOME_HELD:
		return fmt.Sprintf("take other work: raftboard claim --next '%s'; or try again when the time is up", besides(key))
	case boardpb.Outcome_OUTCOME_NOT_READY:
		if r.GetRetryAfterMs() == 0 && r.GetField() == "parked" {
			return "take other work; whoever runs this may make it claimable again: raftboard unpark " + key
		}
		if r.GetField() == "blocked" {
			return fmt.Sprintf("raftboard why %s shows what it needs; --wait 5m waits until that is done", key)
		}
	case boardpb.Outcome_OUTCOME_DONE:
		return "take other work; an orchestrator may make it claimable again: raftboard reopen " + key
	}
	switch r.GetCode() {
	case boardpb.Code_CODE_NOT_FOUND:
		return notFoundHint(r)
	case boardpb.Code_CODE_UNDECLARED_NAMESPACE:
		return undeclaredHint(key)
	case boardpb.Code_CODE_WRONG_STATE:
		if r.GetField() == "full" || state.CheckKey(key) != "" { // why cannot explain these, and the node's hint can
			return ""
		}
		return fmt.Sprintf("raftboard why %s shows its state", key)
	case boardpb.Code_CODE_NO_LEASE:
		if r.GetYourGeneration() == 0 {
			return fmt.Sprintf("name the --loop that raftboard claim %s printed; raftboard claims shows it again", key)
		}
		return fmt.Sprintf("raftboard why %s shows its state; unless it is done: raftboard claim %s", key, key)
	case boardpb.Code_CODE_STALE_LEASE:
		return fmt.Sprintf("stop this work; what you found can be kept: raftboard append … --for-claim %s --for-claim-gen %d",
			key, r.GetYourGeneration())
	case boardpb.Code_CODE_LEASE_EXPIRED:
		return fmt.Sprintf("raftboard claim %s takes it again, with the next generation", key)
	case boardpb.Code_CODE_NOT_HOLDER:
		return fmt.Sprintf("raftboard claims %s shows the loop that holds it: name it with --loop; or claim it with --takeover", key)
	case boardpb.Code_CODE_LOOP_ENDED:
		return "unset RAFTBOARD_LOOP, leave --loop out, and repeat the command; to go on working: raftboard loop open, and claim again"
	case boardpb.Code_CODE_FORBIDDEN:
		return forbiddenHint(r)
	case boardpb.Code_CODE_BAD_ENCODING:
		return "a value is one JSON document; --text stores plain text as a JSON string"
	case boardpb.Code_CODE_WRONG_MODE:
		if strings.HasPrefix(r.GetField(), "without ") {
			return "raftboard board settings shows what the board is without; whoever operates it may change that"
		}
		return "raftboard schema shows what each namespace takes: append, set, or post and claim"
	case boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS:
		return "wait, or let the cluster reach feature level 2 (raftboard status shows it), where the command line's keys do not pile up"
	case boardpb.Code_CODE_BAD_REQUEST:
		return fieldHint(r)
	case boardpb.Code_CODE_BAD_PATH:
		if strings.HasPrefix(r.GetField(), "watch/") {
			return "files are below " + state.FilesRoot + "; of other things the kind is named: 'kv:facts/*', lease:claims/a, phase:ID, desk:NAME"
		}
	case boardpb.Code_CODE_UNAVAILABLE:
		if r.GetField() == client.FieldTLS {
			return ""
		}
		if r.GetProposed() == boardpb.Proposed_PROPOSED_UNKNOWN {
			return "it may have been done: look before you repeat it; raftboard status shows how the cluster is"
		}
		return "nothing was done, so it is safe to repeat; raftboard status shows how the cluster is"
	}
	return ""
}

// conflictHint leaves the guards of a txn alone: their input has the fields of the protocol. Not every
// conflict is about the version of a key.
func conflictHint(r *boardpb.Result) string {
	switch {
	case r.FailedGuard != nil || r.FailedOp != nil || r.GetField() == board.FieldHook || r.GetField() == "once":
		return ""
	case r.GetField() == board.FieldToken:
		return "raftboard transcript delta shows what is new to you since"
	case r.GetVersion() == 0:
		return "it does not exist: leave --if-version out to create it"
	}
	return fmt.Sprintf("raftboard get %s, merge, and write again with --if-version %d", r.GetKey(), r.GetVersion())
}

// forbiddenHint names the flag that says who you are, or which loop.
func forbiddenHint(r *boardpb.Result) string {
	switch r.GetField() {
	case "owner":
		return "write below your own name, or state the owner's with --as " + r.GetHolder()
	case "loop":
		return "leave --loop out, or unset RAFTBOARD_LOOP; raftboard loop open opens one of your own"
	}
	return ""
}

// notFoundHint says where a thing of this kind would be seen.
func notFoundHint(r *boardpb.Result) string {
	kind, _, _ := strings.Cut(r.GetField(), " ")
	switch {
	case r.GetLoop() != "" && r.GetKey() == "":
		return "raftboard loop open opens a loop; raftboard claims shows those that hold something; to do without one, unset RAFTBOARD_LOOP"
	case kind == "board" || strings.HasPrefix(r.GetMessage(), "board "):
		return "raftboard board list"
	case kind == "node":
		return "raftboard node list"
	}
	switch kind, name, _ := strings.Cut(r.GetKey(), ":"); {
	case kind == "file" && strings.Contains(name, "@"):
		id, _, _ := strings.Cut(name, "@")
		return fmt.Sprintf("raftboard files view %s shows the newest version", id)
	case kind == "file" || strings.HasPrefix(kind, state.FilesRoot):
		return "raftboard files view lists the files there are"
	case kind == "msg":
		return "raftboard transcript show has the numbers of the messages, --desk those of another desk"
	case kind == "lease":
		return "raftboard claims shows who holds what"
	}
	return ""
}

// fieldHint names the flag of a field that was refused.
func fieldHint(r *boardpb.Result) string {
	switch r.GetField() {
	case "if_version":
		return "--if-version N names the version you read; raftboard get KEY -o json shows it"
	case "duration_ms":
		return fmt.Sprintf("a lease lasts at most %dh, and at least 1ms: --ttl, and --extend of heartbeat", state.MaxLeaseMs/3_600_000)
	case "ttl_ms":
		return fmt.Sprintf("a loop may be silent for at most %dh: --ttl", state.MaxLoopTTLMs/3_600_000)
	case "retry_after_ms":
		return fmt.Sprintf("--retry-after 0s to %dh", state.MaxLeaseMs/3_600_000)
	case "version_read":
		return "--read N names the version you read; raftboard phase list shows it"
	case "value", "result":
		if r.GetHint() != "" { // it is no JSON document
			return `plain text is a JSON string: '"text"', or text with --text`
		}
	case "at_rev":
		return "--at-rev N is a rev up to the newest, for keys, views, phases and the transcript; without it you read what is there now"
	case "from_rev", "to_rev":
		return "--from-rev is at most --to-rev, and that at most the newest rev, which it is when left out"
	case "after_rev":
		return "--after takes the rev of an earlier answer; without it only what comes from now on counts"
	case "for_claim":
		return "--for-claim takes an item that --loop has claimed; without that loop, add --for-claim-gen"
	case "generation":
		return "--gen takes the generation that claim printed; raftboard claims shows it"
	}
	return ""
}

// undeclaredHint leads from the name of a namespace to the pattern that is meant.
func undeclaredHint(key string) string {
	if key == "" || strings.ContainsAny(key, "/*") {
		return "raftboard schema shows the namespaces"
	}
	return fmt.Sprintf("raftboard schema shows the namespaces; what is below %s is '%s/*'", key, key)
}

// besides is the pattern of a key's siblings.
func besides(key string) string {
	dir := path.Dir(key)
	if dir == "." {
		return "PATTERN"
	}
	return dir + "/*"
}

// phaseHint is hintOf for a phase, which claim and get do not know.
func phaseHint(r *boardpb.Result, id string) string {
	switch r.GetOutcome() {
	case boardpb.Outcome_OUTCOME_CONFLICT:
		return fmt.Sprintf("raftboard phase read %s, merge, and write again with --read %d", id, r.GetVersion())
	case boardpb.Outcome_OUTCOME_HELD:
		return "raftboard phase list shows who holds it; try again when the time is up"
	case boardpb.Outcome_OUTCOME_NOT_READY:
		if needs := r.GetMissing(); r.GetField() == board.FieldDependencies && len(needs) > 0 {
			return fmt.Sprintf("raftboard phase read %s --wait 5m waits until it is completed; then try again", needs[0])
		}
	}
	switch r.GetCode() {
	case boardpb.Code_CODE_NOT_FOUND:
		return "raftboard phase list shows those there are"
	case boardpb.Code_CODE_NO_LEASE, boardpb.Code_CODE_STALE_LEASE, boardpb.Code_CODE_LEASE_EXPIRED, boardpb.Code_CODE_NOT_HOLDER:
		return fmt.Sprintf("raftboard phase lock %s takes its lock again, if it is free", id)
	}
	return ""
}

// onThisBoard adds the board to the commands in a text that make room. Typed without it, they would
// remove the data of another board.
func (a *app) onThisBoard(text string) string {
	if a.g.board == state.DefaultBoard && os.Getenv("RAFTBOARD_BOARD") == "" || state.CheckBoardName(a.g.board) != "" {
		return text
	}
	for _, command := range []string{"raftboard purge", "with raftboard board settings", "raftboard transcript digest", "raftboard transcript archive"} {
		if !strings.Contains(text, command+" -b ") {
			text = strings.ReplaceAll(text, command, command+" -b "+a.g.board)
		}
	}
	return text
}
