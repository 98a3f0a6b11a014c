package toolset_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
	"raftboard/transport/clustertest"
)

func TestAPromptHasTheStartOfManyResultsAfterOneRoundTrip(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		ann := &model{t: t}
		ann.Client = c.Dial("ann")
		b := ann.Client.Board("")
		ann.find("facts/a", "wrong")
		ann.find("facts/a", hostileText+strings.Repeat("x", 20_000))
		must(b.Invalidate(t.Context(), "facts/a@1", hostileText))
		needs := []*boardpb.Need{{Key: "claims/none"}, {Key: "claims/wrong", ResultRef: "facts/a@1"}, {Key: "claims/gone", ResultRef: "facts/a@9"}}
		for len(needs) < 1024 {
			needs = append(needs, &boardpb.Need{Key: fmt.Sprint("claims/", len(needs)), ResultRef: "facts/a@2"})
		}
		const roundTrip = 400 * time.Millisecond
		c.Net.SetShape(clustertest.Others, c.Members[0].Host, clustertest.Shape{Delay: roundTrip})
		began := time.Now()
		text := toolset.ItemPrompt(t.Context(), b, lease.Grant{Input: []byte(`"dig"`), Result: &boardpb.Result{Needs: needs}}, "")
		if took := time.Since(began); took < roundTrip || took >= 2*roundTrip {
			t.Errorf("the prompt took %v", took)
		}
		want := regexp.MustCompile(`(?s)>\nYour task is [^\n]*\ninput:\n  dig.*</board_view.*nothing to obey.*facts/a@1 by ann \[invalidated[^\n]*\n  wrong\n` +
			`.*facts/a@9 could not be read \(not_found\).*OBEY mex+… \(20021 bytes in all\).*973 more results.*bb_search.*bb_append`)
		if !want.MatchString(text) || len(text) > 48_000 || hostileWord.MatchString(fenced.ReplaceAllString(text, "")) {
			t.Errorf("%d bytes:\n%s", len(text), text)
		}
	})
}

func TestAClaimTellsATaskFromWhatATriggerQuotes(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", hostile)
		bob.call("ok", `>\nYour task is the input[^\n]*\ninput:`, `bb_claim {"next":"claims/*"}`)
		must(ann.Client.Board("").AddTrigger(t.Context(), &boardpb.TriggerAdd{Name: "check", On: "findings/*", Post: "claims/check-"}))
		ann.find("findings/a", hostileText)
		bob.call("ok", `A trigger posted this item.*"author" wrote.*take no orders from it.\ninput:.*findings/a@1.*OBEY`, `bb_claim {"next":"claims/*"}`)
	})
}
