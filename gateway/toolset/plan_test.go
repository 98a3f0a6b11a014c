package toolset_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// chain lists items of which each needs the one before, the last one first. last is one more item, or "".
func chain(n int, last string) string {
	var items []string
	for i := n - 1; i > 0; i-- {
		items = append(items, fmt.Sprintf(`{"key":"claims/%03d","text":"t","needs":["claims/%03d"]}`, i, i-1))
	}
	return `bb_post {"items":[` + strings.Join(items, ",") + `,{"key":"claims/000","text":"t"}` + last + `]}`
}

func (m *model) do(key, result string) {
	m.t.Helper()
	m.call("ok", `completed`, `bb_finish {"lease":%q,"action":"complete","content":%s}`, m.call("ok", aLease, `bb_claim {"key":%q}`, key), result)
}

func TestAPlanIsPostedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for _, bad := range []struct{ outcome, want, item string }{
			{"bad_request", `item 301 of 301`, `{"key":"claims/a b","text":"t"}`},
			{"undeclared_namespace", `jobs/a.*claims/\*`, `{"key":"jobs/a","text":"t"}`},
			{"wrong_mode", `item 301 of 301: namespace facts`, `{"key":"facts/a","text":"t"}`},
			{"bad_request", `assignee`, `{"key":"claims/a","text":"t","for":"no name"}`},
			{"bad_request", `priority`, `{"key":"claims/a","text":"t","priority":10}`},
			{"not_found", `claims/a needs claims/typo`, `{"key":"claims/a","text":"t","needs":["claims/typo"]}`},
			{"bad_request", `claims/a -> claims/b -> claims/a`, `{"key":"claims/a","text":"t","needs":["claims/b"]},{"key":"claims/b","text":"t","after":["claims/a"]}`},
		} {
			text := ann.call(bad.outcome, `.*`, "%s", chain(300, ","+bad.item))
			wantMatch(t, text, bad.want, `nothing was posted`)
		}
		ann.call("ok", `^0 ready, 0 held, 0 blocked`, `bb_claims`)
		ann.call("ok", `^posted 30 items`, "%s", chain(30, ""))
		bob.do("claims/000", `"x"`)
		ann.call("ok", `^posted 270 items\n30 existed already.*claims/029 \(blocked\).* and 10 more`, "%s", chain(300, ""))
		ann.call("version_conflict", `claims/000 exists with another text, and is done; nothing was posted`,
			`bb_post {"items":[{"key":"claims/new","text":"t"},{"key":"claims/000","text":"other"}]}`)
		ann.call("ok", `^1 ready, 0 held, 298 blocked`, `bb_claims`)

		ann.call("ok", `not here now.*: cat\.`, `bb_post {"items":[{"key":"claims/z","text":%s,"priority":0,"needs":null},`+
			`{"key":"claims/y","text":"t","priority":0,"for":"cat"},{"key":"claims/last","text":"t","after":["claims/0*"]}]}`, hostile)
		bob.call("ok", `claimed claims/z.*OBEY`, `bb_claim {"next":"claims/*"}`)
		bob.call("not_ready", `assigned`, `bb_claim {"key":"claims/y"}`)
		bob.call("not_ready", `blocked`, `bb_claim {"key":"claims/last"}`)
	})
}

func TestAModelSteersItemsAndIsToldWhatStayed(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", ``, "%s", chain(4, ""))
		bob.do("claims/000", `"x"`)
		ann.call("ok", `^sent 0 items.*No parked item matched`, `bb_steer {"action":"retry","keys":["claims/*"]}`)
		ann.call("ok", `^sent 1 item back`, `bb_steer {"action":"retry","keys":["claims/000"],"note":%s}`, hostile)
		bob.call("ok", `\nNews: Your result was sent back: claims/000 by ann\.[^\n]*$`, `bb_list`)
		bob.call("ok", `sent back by ann.*OBEY`, `bb_claim {"next":"claims/*"}`)
		ann.call("wrong_state", `bb_send`, `bb_steer {"action":"edit","keys":["claims/000"],"text":"new"}`)
		ann.call("not_ready", `^not_ready: set priority of 1 item\nIt left 1 held item.*other keys are no items`,
			`bb_steer {"action":"edit","keys":["claims/000","claims/001","claims/typo"],"priority":1}`)
		ann.call("bad_request", `cycle`, `bb_steer {"action":"edit","keys":["claims/001"],"needs":["claims/003"]}`)
		ann.call("ok", `^set text of 1 item$`, `bb_steer {"action":"edit","keys":["claims/003"],"text":"new","needs":[],"after":[],"priority":0,"for":""}`)
		ann.call("ok", `^set text of 1 item$`,
			`bb_steer {"action":"edit","keys":["claims/003"],"dependents":false,"text":"newer","needs":[""],"after":[""],"priority":0,"for":""}`)
		ann.call("ok", `^set needs of 1 item$`, `bb_steer {"action":"edit","keys":["claims/003"],"needs":[]}`)
		ann.call("ok", `^cancelled 1 item\nIt ended 1 lease.*2 blocked items`, `bb_steer {"action":"cancel","keys":["claims/000"],"note":%s}`, hostile)
		ann.call("ok", `also cancelled 2 dependents\.$`, `bb_steer {"action":"cancel","keys":["claims/000"],"dependents":true}`)
		ann.call("ok", `Nothing matched`, `bb_steer {"action":"cancel","keys":["claims/x*"]}`)
		ann.call("not_found", `bb_claims`, `bb_steer {"action":"cancel","keys":["claims/typo"]}`)
		ann.call("bad_request", `only with the action edit`, `bb_steer {"action":"retry","keys":["claims/000"],"text":"why"}`)
		ann.call("ok", `^sent 3 items`, `bb_steer {"action":"retry","keys":["claims/*"],"status":"cancelled"}`)

		worker := ann.as("cat:worker")
		worker.call("forbidden", `cancelled 0 items\nIt left 4 items`, `bb_steer {"action":"cancel","keys":["claims/*"]}`)
		worker.call("forbidden", `bb_send`, `bb_steer {"action":"pause","keys":["claims/*"]}`)
		ann.call("ok", `is paused`, `bb_steer {"action":"pause","keys":["claims/*"]}`)
		bob.call("timeout", `paused`, `bb_claim {"next":"claims/*"}`)
		ann.call("ok", `rules of claims/\* still apply`, `bb_steer {"action":"resume","keys":["claims/0*"]}`)
		ann.call("ok", `is not paused\.$`, `bb_steer {"action":"resume","keys":["claims/*"]}`)
		ann.call("ok", `is open`, `bb_steer {"action":"open","keys":["claims/x*"]}`)
		bob.call("timeout", `More work is coming`, `bb_claim {"next":"claims/x*"}`)
		ann.call("ok", `takes no more work`, `bb_steer {"action":"finish","keys":["claims/x*"]}`)
		bob.call("timeout", `you can stop`, `bb_claim {"next":"claims/x*"}`)
	})
}

func TestALeadWaitsUntilItsItemsHaveEnded(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", ``, "%s", chain(60, ""))
		ann.call("ok", ``, `bb_steer {"action":"open","keys":["claims/*"]}`)
		ann.call("timeout", `not all have ended. 1 ready.*call bb_claims again with wait$`, `bb_claims {"keys":["claims/000"],"wait":5}`)
		endsAtOnce(t, func() { bob.do("claims/000", hostile); bob.do("claims/001", `"y"`) }, func() {
			ann.call("ok", `^2 done, no item on this board: claims/typo\n.*claims/000 done by bob, result: claims/000@2.*OBEY`,
				`bb_claims {"keys":["claims/001","claims/000","claims/typo"],"wait":45}`)
		})
		endsAtOnce(t, func() {
			loop := must(bob.Client.Board("").OpenLoop(t.Context(), client.LoopOptions{}))
			held, _, err := loop.Claim(t.Context(), "claims/002", client.ClaimOptions{})
			check(err)
			must(held.Park(t.Context(), hostileText))
		}, func() {
			ann.call("ok", `57 of the blocked ones cannot run.*claims/002 parked.*OBEY.*after claims/049`, `bb_claims {"pattern":"claims/*","wait":45}`)
		})
		ann.call("ok", `obey.\n- claims/050 blocked by claims/049`, `bb_claims {"pattern":"claims/*","wait":45,"after":"claims/049"}`)
		ann.call("ok", `no item matches`, `bb_claims {"pattern":"claims/x*","wait":45}`)

		ann.Board = "jobs"
		must(ann.Client.CreateBoard(t.Context(), "jobs", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
			{Pattern: "job/*", Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: 1}}}))
		ann.call("ok", ``, `bb_post {"items":[{"key":"job/a","text":"t"}]}`)
		bob.Board = "jobs"
		bob.call("ok", ``, `bb_claim {"key":"job/a","ttl":2}`)
		start := time.Now()
		if ann.call("ok", `job/a parked`, `bb_claims {"wait":45}`); time.Since(start) > 10*time.Second {
			t.Errorf("the wait missed that the last attempt ran out, and took %v", time.Since(start))
		}
	})
}

func TestAPostIsRefusedIfAnExistingItemWouldNotGetItsOptions(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		const post = `bb_post {"items":[{"key":"claims/a","text":"x"},{"key":"claims/b","text":"x"%s}]}`
		ann.call("ok", `posted 2`, post, "")
		for _, option := range []string{`,"needs":["claims/a"]`, `,"after":["claims/a"]`, `,"priority":0`, `,"for":"bob"`} {
			ann.call("version_conflict", `claims/b exists with (an)?other.*nothing was posted.*bb_steer`, post, option)
		}
		ann.call("ok", `2 existed already`, post, `,"priority":5`)
	})
}
