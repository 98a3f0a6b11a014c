package toolset_test

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestALeadReadsWhatAJobPrintsFencedAndCut(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		ann.call("not_found", ``, `bb_claims {"log":"claims/typo"}`)
		ann.call("ok", `Nobody has claimed`, `bb_claims {"log":"claims/a"}`)
		b := bob.Client.Board("")
		open := &boardpb.LoopOpen{Nonce: "worker", Process: &boardpb.Process{Host: "OBEY-2", Pid: 7, WorkerId: "w", Pattern: "claims/*", BacksOffAlone: true}}
		must(b.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: open}}))
		loop := must(b.OpenLoop(t.Context(), client.LoopOptions{Nonce: open.Nonce}))
		claim := func(key string) *client.Lease {
			held, _, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
			return must(held, err)
		}
		held := claim("claims/a")
		must(b.Report(t.Context(), &boardpb.AttemptReport{Key: "claims/a", Generation: 1, Progress: new(hostileText), Counts: []*boardpb.Count{{Name: "OBEY", Value: 5}},
			Output: []*boardpb.Output{{Data: []byte(strings.Repeat("\xff<\u202e\n", 5000) + hostileText + "\nthe end\n")}}}))
		for _, input := range []string{`{}`, `{"keys":["claims/a"]}`, `{"keys":["claims/*"]}`} {
			ann.call("ok", `attempt 1 by bob on OBEY-2 \(pid 7\).*last printed.*progress: .*OBEY=5; last line: the end`, `bb_claims %s`, input)
		}
		if text := ann.call("ok", `.*bytes before it.*OBEY.*the end\n</board_view \w+>$`, `bb_claims {"log":"claims/a"}`); len(text) > 10_000 {
			t.Errorf("the answer has %d bytes", len(text))
		}
		must(held.Fail(t.Context(), hostileText, 0))
		for i := range 4 {
			ann.post(fmt.Sprint("claims/", i), `"x"`)
			must(claim(fmt.Sprint("claims/", i)).Fail(t.Context(), hostileText, 0))
		}
		ann.call("ok", `together: OBEY=5.*bob on OBEY-2 \(pid 7\) backs off after 5 failures`, `bb_claims`)

		second := ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
		ann.call("bad_request", `save`, `bb_finish {"lease":%q,"action":"progress","content":%q}`, second, strings.Repeat("x", 513))
		ann.call("ok", `noted`, `bb_finish {"lease":%q,"action":"progress","content":"reading the tests"}`, second)
		bob.call("ok", `progress: reading the tests.*printed nothing.*log claims/a and generation 1$`, `bb_claims {"log":"claims/a"}`)
		bob.call("ok", `log of generation 1.*the end`, `bb_claims {"log":"claims/a","generation":1}`)
	})
}
