package toolset_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

const aCursor = `.* since (\S+)$`

func TestALeadWaitsForTheNextEnding(t *testing.T) {
	t.Parallel()
	for _, items := range []string{`"pattern":"claims/0*"`, `"keys":["claims/002","claims/001","claims/000"]`} {
		run(t, func(t *testing.T, ann, bob *model) {
			since := "start"
			next := func(outcome, want string) {
				t.Helper()
				since = bob.call(outcome, want+aCursor, `bb_claims {%s,"wait":45,"since":%q}`, items, since)
			}
			ann.call("ok", ``, "%s", chain(3, `,{"key":"claims/other","text":"t"}`))
			ann.do("claims/000", hostile)
			next("ok", `claims/000 done.*OBEY.*For the next ending`)
			ann.do("claims/other", `"x"`)
			next("timeout", `^timeout[^<]*For the next ending`)
			endsAtOnce(t, func() { ann.do("claims/001", `"first"`) }, func() { next("ok", `obey.\n- claims/001 done[^\n]*\n  first\n</`) })
			for _, result := range []string{`"second"`, `"third"`} {
				ann.call("ok", ``, `bb_steer {"action":"retry","keys":["claims/001"]}`)
				ann.do("claims/001", result)
			}
			next("ok", `obey.\n- claims/001 done by ann\n  It has been retried[^\n]*\n- claims/001 done[^\n]*\n  third\n</`)
			ann.call("ok", ``, `bb_finish {"lease":%q,"action":"park","content":"no access"}`, ann.call("ok", aLease, `bb_claim {"key":"claims/002"}`))
			next("ok", `obey.\n- claims/002 parked.*no access.*You have seen every ending`)
			next("ok", `^[^<]*Nothing more has ended`)
			bob.call("ok", `obey.\n- claims/002 parked`, `bb_claims {%s,"since":"start","status":"parked"}`, items)
		})
	}
}

func TestEndingsBehindManyUnfinishedItemsComeInTheFirstAnswer(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		op := &boardpb.Enqueue{}
		for i := range 200 {
			op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprintf("claims/%03d", i), Value: []byte("1")})
		}
		must(ann.Client.Board("").Enqueue(t.Context(), op))
		ann.call("ok", ``, `bb_steer {"action":"cancel","keys":["claims/050","claims/051","claims/199"]}`)
		bob.call("ok", `(?s)claims/050 cancelled.*claims/051 cancelled.*claims/199 cancelled.*For the next ending`, `bb_claims {"since":"start"}`)
	})
}

func TestShortResultsComeWholeHoweverManyThereAre(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for i := range 60 {
			must(ann.Client.Board("").Signal(t.Context(), fmt.Sprintf("claims/%03d", i), fmt.Appendf(nil, `"%01000d end of %03d"`, 0, i)))
		}
		must(ann.Client.Board("").Signal(t.Context(), "claims/000-long", fmt.Appendf(nil, `"%02000d"`, 0)))
		all := bob.call("ok", `(?s).*\(2000 bytes in all\).*For more.*`, `bb_claims {"since":"start"}`)
		all += bob.pages(regexp.MustCompile(aCursor).FindStringSubmatch(all)[1], `bb_claims {"since":%q}`, `For more`+aCursor)
		wantEachOnce(t, all, " end of %03d", 60)
	})
}

func TestEachEndingComesOnceAcrossPagesAndCompaction(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		b, op := ann.Client.Board(""), &boardpb.Enqueue{}
		for i := range 200 {
			op.Items = append(op.Items, &boardpb.Item{Key: fmt.Sprintf("claims/%03d", i), Value: []byte("1")})
		}
		must(b.Enqueue(t.Context(), op))
		early := bob.call("ok", aCursor, `bb_claims {"since":"start"}`)
		ann.call("ok", ``, `bb_steer {"action":"cancel","keys":["claims/0*"]}`)
		ann.post("draft", `"x"`)
		_, now, err := b.Describe(t.Context(), client.ReadOptions{})
		check(err)
		must(ann.Client.CompactBoard(t.Context(), "default", now.Rev))
		bob.call("compacted", `since start`, `bb_claims {"since":%q}`, early)

		all := bob.call("ok", `.*For more.*`, `bb_claims {"since":"start"}`)
		ann.call("ok", ``, `bb_steer {"action":"cancel","keys":["claims/1*"]}`) // in one rev, and ahead of the listing
		all += bob.pages(regexp.MustCompile(aCursor).FindStringSubmatch(all)[1], `bb_claims {"since":%q}`, `For more`+aCursor)
		if wantEachOnce(t, all, "- claims/%03d cancelled", 200); strings.Contains(all, "retried or removed") {
			t.Error("an item that is still cancelled has lost its reason")
		}
		for _, bad := range []string{`"yesterday"`, `"other-1"`, `"` + early + `999"`, `"start","status":"held"`} {
			bob.call("bad_request", `since`, `bb_claims {"since":%s}`, bad)
		}
	})
}
