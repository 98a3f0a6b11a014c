package nextstep

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A rule maps a refusal to the next step that its caller should take.
type rule struct {
	after string    // the codes and outcomes that the rule is for, with spaces between them; "" is any
	when  condition // optional
	step  string    // becomes Step.Name

	// These are templates of package hint, and refusal.argument supplies their $names. The field say is for both a shell and
	// HTTP. The fields shell and http are each for one interface, and override say. An interface without a template keeps the
	// refusal's own hint.
	say, shell, http string

	// tool is the template for a model, and its braces hold the names of tools. A model never sees the refusal's own hint, so if
	// this field is empty, the next rule that matches supplies it.
	tool string
}

const (
	again      = "call $tool again"
	look       = "call {overview}"
	waitAWhile = "Wait $seconds s, then " + again
	askUser    = "Only your host or an operator can fix this. Tell your user, and once it is fixed, " + again
	addByHTTP  = "an operator sends the member add_namespace to POST /namespaces"
	lostLease  = "no_lease stale_lease lease_expired"
	anyLease   = lostLease + " held done not_ready not_holder limit_leases"
)

// rules is a constant: the first rule that matches decides the step.
var rules = []rule{
	// Attachments. Where a rule has no sentence, the node's own hint says what to do, because the node knows the cause.
	{after: "store_unavailable", when: field("full", "no_store", "not_shared", "wrong_store"), step: "ask_operator", tool: askUser},
	{after: "store_unavailable", step: "retry", tool: "Only attached files are affected. Do other work first, or wait $seconds s and " + again},
	{after: "attachment_lost", step: "ask_operator", tool: askUser},
	{after: "limit_attachments", step: "make_room", tool: askUser},
	{after: "not_found", when: field("ticket", "resume", "upload"), step: "correct_input", shell: "run the command again, which uploads the file anew"},

	// An erasure's own hint says what else the target may have meant.
	{after: "not_found", when: field("target"), step: "correct_input"},

	// Waits of jobs, children and answers. Each refusal brings its own hint.
	{after: "conflict", when: field("not_child", "used_child", "no_signal", "other_signal"), step: "choose_key"},
	{after: "conflict", when: field("changed_child"), step: "correct_input"},
	{after: "wrong_state", when: field("catching_up"), step: "retry"},
	{after: "wrong_state", when: field("differing_run"), step: "correct_input"},
	{after: "wrong_state", when: field("answered"), step: "leave_it"},
	{after: "wrong_state", when: field("wait_failed", "unreadable", "unassigned", "changed", "bare_key"), step: "look"},

	// The tools that plan and steer. They need their own rules, because the general ones would tell the model to claim work.
	{after: "conflict", when: both(verb("bb_post"), field("posted")), step: "choose_key",
		tool: "To change that item, call {bb_steer} with the action edit; for new work, choose a new key and " + again},
	{after: "not_found undeclared_namespace", when: both(verb("bb_post"), func(r refusal) bool { return !ofBoard(r) }), step: "correct_input",
		tool: "Correct the key, and " + again},
	{after: "wrong_state", when: both(verb("bb_steer"), field("held")), step: "look",
		tool: "To change it anyway, cancel it, edit it and retry it. To tell its holder instead, call {bb_send}"},
	{after: "wrong_state", when: both(verb("bb_steer"), field("done", boardpb.FieldCancelled)), step: "look",
		tool: "To send it back to the queue first, call {bb_steer} with the action retry"},
	{after: "forbidden", when: both(verb("bb_steer", "bb_post"), field("poster", "writer", "orchestrator")), step: "leave_it",
		tool: "Trying again cannot help. To ask somebody who may, call {bb_send}"},

	// Conflicts.
	{after: "conflict forbidden", when: field("once"), step: "leave_it",
		http: "it is written once, so leave it as it is", tool: "Leave it as it is; to see it, call {bb_read}"},
	{after: "conflict", when: field("posted"), step: "choose_key", http: "choose another key, or look at the item: {get $key}; with accept_identical, posting the very same item again is no conflict",
		tool: "New work needs a new key. To see this one, call {bb_read}"},
	{after: "conflict", when: field("hook"), step: "retry"},
	{after: "conflict", when: field("expect"), step: "look"},
	{after: "conflict", when: field("If-Match"), step: "look"},
	{after: "conflict", when: field("token"), step: "look",
		say: "{transcript-delta} shows what is new to you since"},
	{after: "conflict", when: func(r refusal) bool { return inTxn(r) || ofFile(r) }, step: "merge"},
	{after: "conflict", when: verb("phase resolve"), step: "merge",
		shell: "check what it now holds, and resolve again with --seen $version; if keys overlap, choose --strategy local, remote or escalate"},
	{after: "conflict", when: ofPhase, step: "merge", shell: "merge with what it now holds, and write again with --read $version"},
	{after: "conflict", when: verb("delete"), step: "look", shell: "{history $key} shows its versions; give the newest to --if-version"},
	{after: "conflict", when: func(r refusal) bool { return r.Version == 0 || r.Field == "deleted" }, step: "create",
		shell: "it does not exist: leave --if-version out to create it"},
	{after: "conflict", when: mayOverwrite, step: "merge",
		shell: "you wrote it yourself: replace it with --if-version $version, or whatever its version with --if-version '*'"},
	{after: "conflict", when: verb("bb_write"), step: "merge",
		tool: "Nothing was written: read $key with {bb_read}, merge, and call {bb_write} with expected_version $version"},
	{after: "conflict", step: "merge", shell: "{get $key}, merge, and write again with --if-version $version",
		tool: "Nothing was written: " + look + ", merge, and " + again},

	// Files.
	{after: "not_seen", when: field("if_version"), step: "view_file",
		tool: "Nothing was changed: call {mem_view} on $id, merge, then " + again + " with the version that it shows as expected_version"},
	{after: "not_seen", when: keyPrefix("file:"), step: "view_file",
		shell: "{files-view $id}, and write again with what you find, both with the same --loop ({loop-open})",
		tool:  "Nothing was changed: call {mem_view} on $id, then " + again},
	{after: "not_seen", step: "view_file", tool: "Nothing was changed: call {mem_view} on each of them, then " + again},
	{after: "no_match", step: "view_file", tool: "Copy the text exactly as it is now: call {mem_view} on $id"},
	{after: "multiple_matches", step: "correct_input", tool: "Include more of the text around it, and " + again},
	{after: "fence_tag", step: "correct_input", tool: "Leave out the tag's angle bracket, and " + again},
	{after: "limit_files", when: func(r refusal) bool { return r.Field != "members" }, step: "make_room",
		tool: "Write less, or make room: call {mem_str_replace} or {mem_delete}"},
	{after: "not_active", when: func(r refusal) bool { return r.File != nil }, step: "correct_input",
		tool: "Use a path instead of an id, leave out stay, and " + again},

	// A batch has ended, although more items may be ready.
	{after: "timeout", when: field(boardpb.FieldRunsAlone, boardpb.FieldOtherBudget, boardpb.FieldAnswerFull), step: "other_work"},

	// Steered items and queues. The board's own hints name the commands and routes.
	{after: lostLease, when: func(r refusal) bool { return r.Status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED }, step: "other_work",
		say:  "it was cancelled, so stop this work; {why $key} says who cancelled it",
		tool: "It was cancelled, so stop this work. To take other work, call {bb_claim} with next"},
	{after: "not_ready", when: field(boardpb.FieldCancelled, boardpb.FieldAssigned), step: "other_work"},
	{after: "not_ready timeout", when: field(boardpb.FieldPaused), step: "wait",
		tool: "An orchestrator or an operator ends the pause. To wait for that, " + again + " with wait"},
	{after: "not_ready timeout", when: field(boardpb.FieldBudget), step: "wait",
		tool: "Tell your user, who can raise the budget. To wait until it allows more, " + again + " with wait"},
	{after: "not_ready timeout", when: field(boardpb.FieldRunningLimit, boardpb.FieldRateLimit, boardpb.FieldBudgetReserved), step: "wait",
		tool: "To wait for your turn, " + again + " with wait"},
	{after: "timeout", when: func(r refusal) bool { return r.Open && r.Namespace == "" }, step: "wait",
		tool: "More work is coming, because the queue is open. To keep waiting, " + again + " with wait"},
	{after: "timeout", when: field(boardpb.FieldAssigned), step: "other_work", tool: "To see whether any work is left for you, call {bb_claims}"},
	{after: "timeout", when: field(boardpb.FieldFinished), step: "stop", tool: "No more work is coming, so you can stop. To check, " + look},
	{after: "wrong_state", when: field(boardpb.FieldCancelled, "if_generation", "rule_version", "schedule_version"), step: "look"},
	{after: "too_large", when: field("rules", "open_lists"), step: "make_room"},

	// Locks on paths.
	{after: "not_ready", when: field(boardpb.FieldDeadlock), step: "unlock",
		http: "give your paths back with POST /locks/release, and then lock all that you need in one request",
		tool: "Give your paths back with unlock, and then name all that you need when you " + again},
	{after: "held", when: field("unlock"), step: "leave_it",
		http: `ask $holder for them with POST /inbox; an orchestrator or operator can end them with "force":true`,
		tool: "To ask their holder for them, call {bb_send}"},
	{after: "held timeout", when: ofPathLock, step: "wait",
		http: "wait in line with wait_ms, or work on something else first; GET /locks shows who holds what",
		tool: "Do not edit these paths. Do other work first, ask the holder with {bb_send}, or " + again + " with wait"},
	{after: lostLease + " not_holder", when: ofPathLock, step: "lock",
		http: "stop changing these paths; release what is left of the lock, and take them again with POST /locks"},

	// Locks and claims.
	{after: "held", when: func(r refusal) bool { return r.RetryAfterMs > 0 }, step: "retry",
		say: "try again in $seconds s", tool: waitAWhile},
	{after: "held", when: field("no_item"), step: "wait", http: "post again when it is released, or choose another key",
		tool: "Choose another key, or wait until it is released and " + again},
	{after: "held", when: both(ofPhase, heldByCaller), step: "use_own_loop",
		say: "you hold it: add {with-loop $holder_loop}"},
	{after: "held", when: ofPhase, step: "other_work", shell: "{phase-list} shows who holds it; try again when the time is up"},
	{after: "not_ready", when: both(ofPhase, field("pending")), step: "lock_phase",
		shell: "lock or write it: {phase-write $id 0}",
		http:  "begin it with {phase-lock $id} or {phase-write $id}", tool: "Nobody has begun it. To do so, call {phase_lock}; to wait for another agent, call {phase_read} again with wait"},
	{after: "not_ready", when: both(ofPhase, field("in_progress")), step: "wait",
		say:  "wait for it: {phase-wait $id}",
		tool: "To work on it, call {phase_lock}; to keep waiting, call {phase_read} again with wait"},
	{after: "not_ready", when: func(r refusal) bool { return r.Field == "dependencies" && len(r.Missing) > 0 }, step: "wait",
		say: "{phase-wait $missing} waits until it is completed; then try again"},
	{after: "not_holder", when: both(ofPhase, heldByCaller), step: "use_own_loop",
		shell: "you hold it in another loop: add the --loop that {why $key} shows"},
	{after: lostLease + " not_holder", when: ofPhase, step: "lock_phase",
		say: "{phase-lock $id} takes its lock again, if it is free"},
	{after: anyLease, when: ofPhase, step: "look", tool: "To see who has the phase and what it needs, call {phase_read}; to take it, call {phase_lock}"},
	{after: "held not_holder no_lease", when: both(heldByCaller, func(r refusal) bool { return r.HolderLoop != "" }), step: "use_own_loop",
		shell: "you hold it: add {with-loop $holder_loop}; to end that claim and begin anew: {claim $key --takeover}",
		http:  `it is held under your name: add {with-loop $holder_loop}, or end that claim with "takeover":true`},
	{after: "held timeout", when: func(r refusal) bool { return r.Holder != "" }, step: "other_work",
		say: "take other work: {claim-next $siblings}; or try again when the time is up"},
	{after: "not_ready", when: field("parked"), step: "other_work",
		say: "take other work; an orchestrator may make it claimable again: {retry $key}"},
	{after: "not_ready", when: field("left_alone"), step: "look"},
	{after: "not_ready", when: field("blocked"), step: "other_work", shell: "{why $key} shows what it needs; --wait 5m waits until that is done"},
	{after: "done", step: "other_work",
		say: "take other work; an orchestrator may make it claimable again: {retry-done $key}"},
	{after: "not_holder", step: "other_work", shell: "only its holder may do this; {claims $key} shows who that is"},
	{after: "no_lease", when: func(r refusal) bool { return r.Status == boardpb.ItemStatus_ITEM_STATUS_DONE }, step: "other_work",
		say: "it is done; take other work: {claim-next $siblings}", tool: "It is done. To take other work, call {bb_claim} with next"},
	{after: "no_lease", when: func(r refusal) bool { return r.Status.Unclaimable() }, step: "other_work",
		shell: "nobody can claim it now; {why $key} shows the reason",
		http:  "nobody can claim it now; take other work: {claim-next $siblings}",
		tool:  "Nobody can claim it now. To take other work, call {bb_claim} with next"},
	{after: "no_lease", when: func(r refusal) bool { return r.YourLease.GetCause() == boardpb.EndedBy_ENDED_BY_TIME_LIMIT }, step: "claim",
		tool: "Stop this attempt. To begin another, call {bb_claim} with key $key"},
	{after: "no_lease", when: heldByAnother, step: "other_work",
		say: "$holder holds it; take other work: {claim-next $siblings}"},
	{after: "no_lease", when: func(r refusal) bool { return r.YourGeneration == 0 }, step: "claim",
		shell: "add the --loop of your claim, which {claims $key} shows; if you have none: {claim $key}",
		tool:  "New work needs a new key. To get a generation for this item, call {bb_claim} with key $key"},
	{after: "no_lease", step: "claim", shell: "{why $key} shows its state; unless it is done: {claim $key}"},
	{after: "lease_expired", step: "claim", say: "{claim $key} takes it again, with the next generation", tool: "To take it again, call {bb_claim} with key $key"},
	{after: "stale_lease", when: field("removed"), step: "other_work", // its text may have been erased
		tool: "Stop this work, and store nothing of it. To take other work, call {bb_claim} with next"},
	{after: "stale_lease", step: "save_partial_work",
		shell: "stop this work; what you found can be kept: {append YOUR_KEY VALUE --for-claim $key --for-claim-gen $generation}",
		tool:  "Stop this work. To keep what you found, call {bb_append} on a key of your own with for_claim $key and generation $generation"},
	{after: "limit_leases", step: "make_room", tool: "Finish or release an item first: call {bb_finish}"},
	{after: anyLease, step: "other_work", tool: "To take other work, call {bb_claim} with next"},
	{after: "escalated", when: fieldPrefix("c-"), step: "other_work",
		shell: "work on the other keys; the phase can be completed once a supervisor decides: {phase-settle $field}"},
	{after: "escalated", step: "other_work", tool: "A supervisor decides. To find other work, " + look},

	// Waits.
	{after: "timeout", when: func(r refusal) bool { return r.Next > 0 && r.File == nil }, step: "retry", shell: "{claim-next $key --after $next}"},
	{after: "timeout", when: func(r refusal) bool { return r.Counts != nil && r.Namespace != "" }, step: "other_work",
		say:  "{word $key} is one level, and nested items are ready: {claim-next $nested}",
		tool: "Nested items are ready. To take one, call {bb_claim} with next $nested"},
	{after: "timeout", when: both(queueStands, field("owed")), step: "ask_operator",
		tool: "Tell your user: more work comes once somebody purges finished items or raises max_board_bytes. To keep waiting, " + again},
	{after: "timeout", when: func(r refusal) bool { return queueStands(r) && r.Counts.Parked > 0 }, step: "ask_operator",
		tool: "Tell your user: parked items, and those that need them, wait until somebody retries them with {bb_steer}. To see why, call {bb_claims} with status parked"},
	{after: "timeout", when: func(r refusal) bool { return queueStands(r) && r.Counts.Blocked > 0 && r.Counts.Cancelled > 0 }, step: "ask_operator",
		say:  "an item that needs a cancelled one waits until somebody retries that; {why KEY} shows what a blocked item needs",
		tool: "Tell your user: an item that needs a cancelled one waits until somebody retries that. To see what blocks each, call {bb_claims} with status blocked"},
	{after: "timeout", when: func(r refusal) bool { return queueStands(r) && r.Counts.Blocked == 0 }, step: "stop",
		shell: "no work is left, so you can stop; --wait 5m waits for new items",
		http:  "no work is left, so you can stop; wait_ms waits for new items", tool: "No work is left, so you can stop. To check, " + look},
	{after: "timeout pending cancelled", step: "wait", tool: "To keep waiting, " + again},

	// What is not there.
	{after: "not_found", when: field("awaited"), step: "other_work", say: "take other work, or see who deleted it: {history $key}",
		tool: "To take other work, call {bb_claim} with next"},
	{after: "not_found", when: ofLoop, step: "open_loop", http: "open a new loop with {loop-open}",
		shell: "{loop-open} opens a loop; {claims} shows those that hold something; to do without one, unset RAFTBOARD_LOOP"},
	{after: "not_found", when: ofBoard, step: "choose_board", shell: "{board-list}", http: "{board-list} lists the boards", tool: askUser},
	{after: "not_found", when: fieldPrefix("node "), step: "look", shell: "{node-list}"},
	{after: "not_found", when: ofConflict, step: "look",
		say: "{phase-conflicts} shows the open conflicts and their ids"},
	{after: "not_found", when: ofPhase, step: "look", shell: "{phase-list} shows those there are"},
	{after: "not_found", when: func(r refusal) bool { return ofFile(r) && strings.Contains(r.Key, "@") }, step: "look",
		shell: "{files-view $id} shows the newest version"},
	{after: "not_found", when: ofFile, step: "look", say: "{files-view} lists the files there are"},
	{after: "not_found", when: keyPrefix("msg:"), step: "look",
		shell: "{transcript-show} has the numbers of the messages, --desk those of another desk", http: "{transcript-show} has the numbers of the messages"},
	{after: "not_found", when: keyPrefix("lease:"), step: "look", say: "{claims} shows who holds what"},
	{after: "not_found", when: func(r refusal) bool {
		return ofPlainKey(r) && strings.Contains(r.Key, "/") && !field("needs", "after")(r)
	},
		step: "look", shell: "{list $siblings} shows what is there"}, // not the whole board, which may be outside the token's scope
	{after: "wrong_state", when: both(ofPhase, field("completed")), step: "look",
		say:  "to change it, its owner or a supervisor reopens it first: {phase-reopen $id}",
		tool: "It is completed. If it is yours and must change, call {phase_lock} with action reopen"},
	{after: "wrong_state", when: field("lost_need"), step: "look",
		tool: "Post the prerequisite again or do without it. Then call {bb_steer} with the action edit and the item's needs, and retry it"},
	{after: "wrong_state", when: field("trigger"), step: "look"},
	{after: "wrong_state", when: both(field("stored"), verb("board settings")), step: "look",
		shell: "delete them first, or keep their namespace in the table; {board-settings --remove PATTERN} removes a namespace with its keys"},
	{after: "wrong_state", when: field("max_rounds"), step: "leave_it", tool: "Leave it parked, and tell your user what is still wrong with its result"},
	{after: "wrong_state", when: field("needed_result"), step: "leave_it", tool: "Leave it until those items are done; to see them, call {bb_claims}"},
	{after: "wrong_state", when: func(r refusal) bool { return ofPlainKey(r) && !hasBetterHint(r) }, step: "look",
		shell: "{why $key} shows its state"},
	{after: "compacted", when: verb("watch"), step: "look", shell: "--from snapshot shows what is there now, and then every change"},
	{after: "not_found wrong_state compacted reset limit_schema not_initialized watermark_regression present_set_overflow digest_regressed",
		step: "look", tool: "To see what is there now, " + look},

	// Keys that the board does not take.
	{after: "undeclared_namespace", when: func(r refusal) bool { return postsToName(r) && r.mayDeclare(r.Key+"/") }, step: "choose_key",
		shell: "post --to {word $key} gives each item a key of its own; the keys below {word $key} are {word $all_levels}",
		http:  "$key is the name of a queue: post to it, which gives each item a key of its own; its items are $all_levels"},
	{after: "undeclared_namespace", when: postsToName, step: "choose_key",
		shell: "post --to {word $key} gives each item a key of its own; an operator adds that queue with {board-settings $new_namespace}",
		http:  "post to $key as a queue, which gives each item a key of its own; " + addByHTTP},
	{after: "undeclared_namespace", when: func(r refusal) bool { return ofPlainKey(r) && !strings.Contains(r.Key, "/") && r.mayDeclare(r.Key+"/") }, step: "choose_key",
		say: "{schema} shows the namespaces; {word $key} is a single key, and the keys below it are {word $all_levels}"},
	{after: "undeclared_namespace", when: func(r refusal) bool { return r.newNamespace() != "" }, step: "choose_key",
		shell: "{schema} shows the namespaces, where * is one level and ** is all; an operator adds one with {board-settings $new_namespace}",
		http:  "{schema} shows the namespaces, where * is one level and ** is all; " + addByHTTP},
	{after: "undeclared_namespace", when: func(r refusal) bool { return strings.Count(r.Key, "/") > 1 && r.mayDeclare(r.argument("$one_level")) }, step: "choose_key",
		shell: "{schema} shows the namespaces; {word $one_level} covers one level, and only {word $all_levels} covers all",
		http:  "{schema} shows the namespaces; {word $one_level} covers one level, and only {word $all_levels} covers all; an operator adds one with {board-settings}",
		tool:  "Choose a key that this board allows, where * is one level and ** is all; to see those in use, call {bb_list}"},
	{after: "undeclared_namespace", step: "choose_key", shell: "{schema} shows the namespaces",
		tool: "Choose a key that this board allows; to see those in use, call {bb_list}"},
	{after: "wrong_mode", when: func(r refusal) bool { return r.Field == "without files" && strings.HasPrefix(r.Verb, "mem_") }, step: "choose_key",
		tool: "Use keys instead: call {bb_list}"},
	{after: "wrong_mode", when: fieldPrefix("without "), step: "ask_operator",
		shell: "{board-settings} shows what the board is without; whoever operates it may change that",
		tool:  "Tell your user. Until an operator turns it on, do not call $tool"},
	{after: "wrong_mode", when: both(field("append"), verb("set", "bb_write")), step: "choose_key",
		shell: "this key takes items: {append $key VALUE}", tool: "To add an item, call {bb_append}"},
	{after: "wrong_mode", when: both(field("once"), verb("append", "bb_append")), step: "choose_key",
		shell: "this key is written once; if it has no value yet: {set $key}", tool: "It is written once. If {bb_read} finds no value, call {bb_write}"},
	{after: "wrong_mode", when: both(field("shared", "single"), verb("append", "bb_append")), step: "choose_key",
		shell: "this key holds one value, and replacing one takes --if-version: {set $key}", tool: "Get its version with {bb_read}, then call {bb_write}"},
	{after: "wrong_mode", when: field("post"), step: "choose_key"},
	{after: "wrong_mode", when: func(r refusal) bool { return strings.Contains(r.Key, "*") }, step: "choose_key",
		shell: "this pattern matches no queue: name one as in 'claims/*'; {schema} lists the queues as leased",
		tool:  "This pattern matches no queue. Name one as in claims/*; to see those in use, " + look},
	{after: "wrong_mode", step: "choose_key", shell: "{schema} shows what each namespace takes: append, set, or post and claim",
		tool: "Choose another key; to see those in use, " + look},
	{after: "exists is_directory path_conflict", step: "choose_key", tool: "Choose another name; to see those in use, " + look},

	// Permissions and loops.
	{after: "forbidden", when: both(field("owner"), ofPhase), step: "lock_phase", tool: "Only its owner completes it. To become the owner, call {phase_lock}"},
	{after: "forbidden", when: field("owner"), step: "choose_key",
		shell: "write below your own name instead of $holder; {token-whoami} shows it", tool: "Put your own name in the key, and " + again},
	{after: "forbidden", when: field("hook"), step: "correct_input", tool: "Change what you write to follow them, and " + again},
	{after: "forbidden", when: field("loop"), step: "open_loop", shell: "leave --loop out, or unset RAFTBOARD_LOOP; {loop-open} opens one of your own"},
	{after: "forbidden", when: field("orchestrator", "supervisor", "digester"), step: "leave_it",
		shell: "ask somebody who has the role; an operator gives it with {token-create --role $field}"},
	{after: "forbidden", when: beyondKeys, step: "leave_it", tool: "Trying again cannot help. To see the keys that you can use, call {bb_list} without a prefix"},
	{after: "forbidden", when: field("scope"), step: "leave_it", tool: askUser},
	{after: "forbidden", step: "leave_it", tool: "Trying again cannot help. Leave it to somebody who may; to find other work, " + look},
	{after: "loop_ended", step: "open_loop",
		shell: "unset RAFTBOARD_LOOP, leave --loop out, and repeat the command; to go on working: {loop-open}, and claim again",
		tool:  "Nothing was done, and the claims of that loop have ended. To see what is there now, " + look},
	{after: "bad_request", when: func(r refusal) bool { return r.Field == "loop" && r.Hint == "" }, step: "open_loop",
		shell: "add --loop with the id that {loop-open} prints", http: "send the header Raftboard-Agent with your name, or name a loop from {loop-open}"},

	// Input. The node names the fields of its protocol, and a person needs the flags.
	badFlag(both(verb("txn"), field("if_version", "for_claim", "generation", "retry_after_ms", "ttl_ms")), "add or correct $field in that operation; {txn-help} shows the form"),
	badFlag(field("if_version"), "--if-version N names the version you read; {get KEY -o json} shows it"),
	badFlag(field("duration_ms"), "a lease lasts at most 24h, and at least 1ms; leave its duration out for the default"),
	badFlag(field("ttl_ms"), "a loop may be silent for at most 24h: --ttl"),
	badFlag(field("retry_after_ms"), "--retry-after 0s to 24h"),
	badFlag(both(field("wait_ms"), verb("phase read")), "give --wait at most 60s, and repeat the command to wait longer"),
	badFlag(field("version_read"), "--read N names the version you read; {phase-list} shows it"),
	badFlag(both(field("value", "result"), func(r refusal) bool { return r.Hint != "" }), `plain text is a JSON string: '"text"', or text with --text`),
	badFlag(field("at_rev"), "--at-rev N is a rev up to the newest, for keys, views, phases and the transcript; without it you read what is there now"),
	badFlag(both(field("from_rev"), verb("watch")), "--from takes a rev that the board has reached; --from now begins with the next event"),
	badFlag(field("from_rev", "to_rev"), "--from-rev is at most --to-rev, and that at most the newest rev, which it is when left out"),
	badFlag(field("after_rev"), "--after takes the rev of an earlier answer; without it the wait continues from what this loop was shown"),
	badFlag(field("for_claim"), "--for-claim takes an item that --loop has claimed; without that loop, add --for-claim-gen"),
	badFlag(both(field("generation"), ofPhase), "--gen takes the generation of your lock; {why $key} shows it"),
	badFlag(field("generation"), "--gen takes the generation that claim printed; {claims} shows it"),
	badFlag(both(field("gen"), verb("set", "append")), "leave --gen out; to save this as work on an item that you claimed, add --for-claim ITEM"),
	{after: "bad_request", when: field("gen"), step: "correct_input", shell: "leave the generation out", tool: "Leave out the generation, and " + again},
	{after: "bad_request", when: fieldPrefix("uncounted"), step: "correct_input",
		tool: "Correct or split the message, or put text that is no vote or mention between two lines of ```, and " + again},
	{after: "bad_encoding", when: verb("set", "append", "post", "complete"), step: "correct_input",
		shell: "a value is one JSON document; --text stores plain text as a JSON string"},
	{after: "bad_request bad_encoding namespace_overlap digest_empty", step: "correct_input", tool: "Correct the input, and " + again},
	{after: "bad_path", when: fieldPrefix("watch/"), step: "correct_input",
		shell: "files are below /shared_memory; of other things the kind is named: 'kv:facts/*', lease:claims/a, phase:ID, desk:NAME"},
	{after: "bad_key", when: both(verb("claim", "run"), namesPattern), step: "correct_input", shell: "to take any one item of a pattern, give it to --next"},
	{after: "bad_key", when: both(verb("post"), namesPattern), step: "correct_input"}, // the command has its own hint
	{after: "bad_key", when: namesPattern, step: "correct_input", shell: "this takes one key, and no pattern; {list} shows the keys",
		http: "this takes one key, and no pattern; GET /keys?pattern= lists the keys that match"},
	{after: "bad_key", when: func(r refusal) bool { return strings.Contains(r.MalformedKey, "://") }, step: "correct_input",
		say: "a key cannot hold a URL, so end it in the URL's hash, and put the URL into the value"},
	{after: "bad_key bad_path", step: "correct_input", tool: "Use parts of A-Z a-z 0-9 . _ - joined by / (for a file, up to 8 after /shared_memory/), and " + again},
	{after: "too_large", when: func(r refusal) bool { return r.Outcome == boardpb.Outcome_OUTCOME_OK }, step: "check_outcome",
		tool: "It was done, and only the answer is too large. To check, " + look},
	{after: "too_large limit_txn limit_cites limit_namespaces digest_too_large", step: "correct_input", tool: "Shorten or split the input, and " + again},
	{after: "request_id_reused", step: "correct_input", http: "send a new Idempotency-Key with each new request, and the same one only with an exact repeat"},

	// The cluster.
	{after: "unavailable", when: field("unscrubbed"), step: "wait"},
	{after: "unavailable", when: field("tls"), step: "ask_operator", tool: askUser},
	{when: func(r refusal) bool { return r.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN }, step: "check_outcome",
		shell: "it may have been done: look before you repeat it; {status} shows how the cluster is",
		http:  "a write may have been applied: repeat it on any node with the same Idempotency-Key; if it had none, read before you repeat it",
		tool:  "It may have been done. Before you repeat it, " + look},
	// The node reaches no majority. If Limit is set, that is only the node's own count of the voters. The node itself may be cut
	// off, so another try may succeed.
	{after: "unavailable", when: both(field(boardpb.FieldMajority), func(r refusal) bool { return r.Limit > 0 }), step: "retry", tool: waitAWhile},
	{after: "unavailable", when: field(boardpb.FieldMajority), step: "ask_operator", tool: askUser},
	{after: "unavailable", step: "retry", shell: "nothing was done, so it is safe to repeat; {status} shows how the cluster is", tool: waitAWhile},
	{after: "limit_idempotency_keys", step: "retry", tool: waitAWhile, shell: "try again later, because the board forgets each such key after an hour"},
	{after: "rate_limited read_timeout slow_reader limit_in_flight limit_requests limit_waits limit_loops", step: "retry", tool: waitAWhile},
	{after: "stopping", step: "stop", tool: "Stop writing and report to your user. To read what is there, " + look},
	{after: "limit_board_bytes limit_boards too_many_conversations", step: "make_room"},
	{step: "ask_operator", tool: askUser},
}

func badFlag(when condition, shell string) rule {
	return rule{after: "bad_request", when: when, step: "correct_input", shell: shell}
}
