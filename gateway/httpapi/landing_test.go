package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/gateway/lease"
	"raftboard/transport/clustertest"
)

const (
	aCommit   = `"commit":"0123456789012345678901234567890123456789"`
	savedWork = aCommit + `,"ref":"refs/raftboard/x/work/claims,a@1"`
	asLander  = "Raftboard-As: lander"
)

// gitAttempt is a claim with notes, as work --git makes it.
type gitAttempt struct {
	c *session
	*client.Lease
}

func (c *session) gitAttempt(key, stage, members string) gitAttempt {
	loop, err := c.Dial("lander").Board("").OpenLoop(c.t.Context(), client.LoopOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	held, res, err := loop.Claim(c.t.Context(), key, client.ClaimOptions{})
	if held == nil {
		c.t.Fatal(res, err)
	}
	return gitAttempt{c, held}.note(stage, members)
}

func (a gitAttempt) note(stage, members string) gitAttempt {
	gatewaytest.Review(a.c.t, a.Lease, boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED, fmt.Sprintf(`{"branch":"main","stage":%q,%s}`, stage, members))
	return a
}

func (a gitAttempt) end(verb, body string) *reply {
	h := lease.Handle{Incarnation: a.Loop().Board().Incarnation(), Loop: a.Loop().ID(), Key: a.Key(), Generation: a.Generation()}
	return a.c.call(200, "POST /claims/"+h.String()+"/"+verb, body, asLander)
}

// wantLanding looks at claims/a in both listings.
func (c *session) wantLanding(list, landing string) {
	c.t.Helper()
	c.call(200, "GET /results?pattern=claims/a&unfinished", "").want(fmt.Sprintf(`{%q:[{"landing":%s}]}`, list, landing))
	c.call(200, "GET /search?pattern=claims/a", "").want(`{"matches":[{"claim":{"landing":` + landing + `}}]}`)
}

func TestOnlyThePresentResultShowsACommit(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", itemA)
		a := c.gitAttempt("claims/a", "landed", aCommit)
		c.wantLanding("unfinished", "null")
		a.end("fail", `{}`)
		c.call(200, "GET /why/claims/a", "").want(`{"landings":null}`)

		a = c.gitAttempt("claims/a", "landed", aCommit+`,"files":["a"],"files_changed":7,"ignored":["bin/x"]`)
		gatewaytest.Review(t, a.Lease, boardpb.ReviewStep_REVIEW_STEP_BEGIN, "")
		for _, body := range []string{`{"result":1}`, `{"next":"claims/*"}`} {
			a.end("complete", body).want(`{"outcome":"ok","offered":true,"message":"~end your turn now"}`)
		}
		gatewaytest.Review(t, a.Lease, boardpb.ReviewStep_REVIEW_STEP_END, "")
		a.end("complete", `{}`).want(`{"offered":null}`)
		c.wantLanding("results", `{"stage":"landed","files":["a"],"files_changed":7,"ignored":["bin/x"],`+aCommit+`}`)
		c.call(200, "GET /why/claims/a", "").want(`{"landings":[{"stage":"landed","sent_back":null}]}`)

		c.call(200, "POST /items/retry", `{"status":"done","key":"claims/a"}`)
		c.wantLanding("unfinished", "null")
		c.call(200, c.call(200, "POST /claims", claimNext).leaseRoute("complete"), `{}`)
		c.wantLanding("results", "null")
		c.call(200, "GET /why/claims/a", "").want(`{"landings":[{"stage":"landed","sent_back":true}]}`)
	})
}

func TestAnItemWaitsToLandOnlyWhileItCan(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 1}, func(_ *testing.T, c *session) {
		wantFound := func(landing, heldUp int) {
			c.t.Helper()
			for status, n := range map[string]int{"landing": landing, "held_up": heldUp, "landing&pattern=claims/b": 0, "landing&oldest_first": landing} {
				c.call(200, "GET /search?count&status="+status, "").want(fmt.Sprintf(`{"total":%d}`, n))
			}
		}
		c.call(200, "POST /items", itemA)
		a := c.gitAttempt("claims/a", "working", `"files":["waiting"]`)
		wantFound(0, 0)
		for _, garbage := range []string{`"commit":"--all"`, `"ref":"refs/raftboard/$(id)"`, `"ref":"--upload-pack"`, `"files":3`} {
			a.note("waiting", garbage)
			c.wantLanding("unfinished", "null")
		}
		a.note("<b>", savedWork)
		c.wantLanding("unfinished", "null")
		a.note("waiting", savedWork)
		wantFound(1, 0)
		c.wantLanding("unfinished", `{"stage":"waiting","commit":null,"command":null}`)
		c.call(200, "POST /items/release", `{"key":"claims/a"}`)
		wantFound(0, 0)
		c.wantLanding("unfinished", `{"stage":"abandoned","command":"git fetch origin refs/raftboard/x/work/claims,a@1 && git show FETCH_HEAD"}`)

		c.gitAttempt("claims/a", "held_up", savedWork).end("release", `{}`)
		c.gitAttempt("claims/a", "held_up", savedWork+`,"problem":"no\n\u001b[1mway","only_on":"h"`).end("release", `{"retry_after_ms":1000}`)
		wantFound(1, 1)
		time.Sleep(time.Minute)
		wantFound(1, 1)
		c.wantLanding("unfinished", `{"problem":"no way","command":"~git show refs/"}`)
		c.call(200, "POST /items/cancel", `{"key":"claims/a"}`)
		wantFound(0, 0)
		c.call(200, "GET /why/claims/a", "").want(`{"landings":[{"stage":"saved","problem":null},{"stage":"abandoned"}]}`)
	})
}

func TestLargeNotesShortenAPage(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		for i := range 70 {
			c.gitAttempt(fmt.Sprint("claims/", i), "waiting", `"files":["`+strings.Repeat("x", 16000)+`"]`)
		}
		for _, route := range []string{"claims?", "results?unfinished&", "search?status=landing&"} {
			c.call(200, "GET /"+route+"pattern=claims/*", "").want(`{"next":"~claims/"}`)
		}
	})
}
