package toolset_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestAClaimOfAMistypedKeySaysThatNobodyPostedIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.call("ok", `Nobody posted this key`, `bb_claim {"key":"claims/typo"}`)
	})
}

func TestPartialWorkStaysOnAnItemWhoseKeyIsTooLongToNest(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.Board = "jobs"
		must(ann.Client.CreateBoard(t.Context(), "jobs", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
			{Pattern: "job/**", Mode: boardpb.Mode_MODE_LEASED}, {Pattern: "results/*/**", Mode: boardpb.Mode_MODE_OWNED}}}))
		ann.post("job/a/b/c/d/e/f", `"x"`)
		held := ann.call("ok", aLease, `bb_claim {"next":"job/**"}`)
		ann.call("forbidden", ``, `bb_finish {"lease":%q,"action":"save","content":"half","results_key":"results/bob/a"}`, held)
		ann.Key = "retried"
		for range 2 {
			ann.call("ok", `saved job/a/b/c/d/e/f@2`, `bb_finish {"lease":%q,"action":"save","content":"half"}`, held)
		}
	})
}

func TestTheCallForMoreRepeatsWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for i := range 51 {
			ann.post(fmt.Sprint("claims/a", i), `"x"`)
		}
		bob.call("ok", `call bb_claims with pattern claims/a\*, status ready`, `bb_claims {"pattern":"claims/a*"}`)
		for _, parent := range []int{0, 1, 1} {
			ann.call("ok", ``, `msg_post {"content":"x","desk":"ops","reply_to":%d}`, parent)
		}
		bob.call("ok", `with desk "ops", thread 1\n.*with desk "ops", since`, `msg_read {"desk":"ops"}`)
		const later = `with desk "ops", thread 1, since (\S+)$`
		bob.call("ok", later, `msg_read {"desk":"ops","thread":1,"since":%q}`, bob.call("ok", later, `msg_read {"desk":"ops","thread":1}`))
	})
}

func TestAWrongTypeIsNamedInTheSchemasWords(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.call("bad_request", `: timeout has a JSON boolean in place of a number\.`, `mem_wait {"timeout":true}`)
		ann.call("bad_request", `: cites has a JSON string in place of an array\.`, `bb_append {"cites":"facts/a@1, facts/b@1"}`)
		ann.call("bad_request", `: content has a JSON object in place of a string\.`, `bb_append {"content":{"a":1}}`)
	})
}

func TestAToolRefusesTextThatDecodingWouldAlter(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.call("bad_request", `half of a surrogate pair`, `bb_append {"key":"facts/a","content":"cut \ud83d"}`)
		ann.call("bad_request", `half of a surrogate pair`, `msg_post {"content":"cut \ud83d"}`)
		ann.call("ok", ``, `msg_post {"content":"whole \ud83d\ude80"}`)
		ann.call("bad_request", `: unknown field "colour"`, `bb_list {"colour":1}`)
	})
}

func TestAMissingBoardIsForTheUserToFix(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.Board = "typo"
		for _, call := range []string{`bb_list`, `bb_view`, `bb_claim {"next":"claims/*"}`, `mem_view {"path":"/shared_memory"}`} {
			ann.call("not_found", `Tell your user`, "%s", call)
		}
	})
}

func TestALockIsGivenBackWithoutItsGeneration(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.call("ok", ``, `phase_define {"phase":"p"}`)
		ann.call("ok", ``, `phase_lock {"phase":"p"}`)
		ann.call("ok", `unlocked`, `phase_lock {"phase":"p","action":"unlock"}`)
	})
}

func TestAWaitHearsOfTheDefaultDesk(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		bob.post("claims/a", `"x"`)
		bob.call("ok", `\^12 names no earlier message`, `msg_post {"content":"x ^12"}`)
		ann.call("ok", `msg:1`, `mem_wait {"watch":["desk:main"],"after_rev":1}`)
	})
}
