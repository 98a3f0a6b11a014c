package httpapi_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/internal/hint"
	"raftboard/transport/clustertest"
)

func TestARefusalNamesItsNextStepAndARoute(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		c.call(200, "PUT /keys/objective", "1")
		c.call(409, "PUT /keys/objective", "2").want(`{"next_step":"leave_it","hint":"~leave it"}`)
		c.call(409, "POST /append/notes/pricing/eu", "1").want(`{"next_step":"choose_key","hint":"~POST /namespaces","add_namespace":{"pattern":"notes/**"}}`)
		c.call(200, "POST /phases", twoPhases)
		ann.call(409, "POST /phases/report/lock", "").want(`{"next_step":"wait","hint":"~GET /phases/research?wait_ms=60000"}`)
		ann.call(200, "GET /phases/research?wait_ms=60000", "")
		ann.call(200, "POST /phases/research/lock", "")
		c.call(200, "POST /claims", `{"key":"claims/a"}`)
		c.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"next_step":"use_own_loop"}`)
		ann.call(409, "POST /claims", `{"key":"claims/a"}`).want(`{"next_step":"other_work","hint":"~POST /claims"}`)
		ann.call(409, "PUT /keys/claims/a", "1").want(`{"next_step":"other_work","hint":"~POST /claims"}`)
		c.call(404, "POST /phase-conflicts/c-99/settle", `{"keep":true}`).want(`{"hint":"~GET /phase-conflicts"}`)
		c.call(200, "POST /claims", `{"key":"claims/a","takeover":true}`)
	})
}

func TestALapsedLeaseSaysHowLongTheGraceKeepsIt(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		ann.call(200, "POST /claims", `{"key":"claims/a","ttl_ms":1000}`)
		time.Sleep(2 * time.Second) // the first election's grace still runs
		held := bob.call(409, "POST /claims", `{"key":"claims/a"}`)
		held.want(`{"next_step":"retry","message":"~kept until the grace after the election ends, in "}`)
		bob.call(200, "GET /why/claims/a", "").want(`{"rows":[{},{"about":"~kept until the grace"}]}`)
		wait, _ := time.ParseDuration(held.Header.Get("Retry-After") + "s")
		time.Sleep(wait)
		bob.call(200, "POST /claims", `{"key":"claims/a"}`)
	})
}

func TestAWaitResumesFromWhatItsLoopWasShown(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		bob, b := c.with("Raftboard-Agent: bob"), c.Dial("ann").Board("default")
		bob.call(200, "POST /append/facts/old", "1")
		time.Sleep(time.Second)
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		wait := func(pattern string, headers ...string) *reply {
			return c.with("Raftboard-Agent: ann").call(200, "POST /wait?loop="+loop.ID(), `{"resume":true,"wait_ms":5000,"watch":["`+pattern+`"]}`, headers...)
		}
		for _, key := range []string{"facts/a", "questions", "facts/read"} {
			bob.call(200, "POST /append/"+key, "1")
		}
		if _, _, err := b.Get(t.Context(), "facts/read", client.ReadOptions{Loop: loop}); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second answer is a replay
			wait("kv:facts/*", "Idempotency-Key: a").want(`{"file":{"changed":["kv:facts/a@1"],"more":null}}`)
		}
		wait("kv:questions").want(`{"file":{"changed":["kv:questions@1"]}}`)
		time.AfterFunc(time.Second, func() { bob.call(200, "POST /append/facts/a", "2") })
		for range 2 {
			wait("kv:facts/*", "Idempotency-Key: b").want(`{"file":{"changed":["kv:facts/a@2"],"more":null}}`)
		}
		wait("kv:facts/*").want(`{"outcome":"timeout"}`)
	})
}

func TestTheRouteOfEveryActionExists(t *testing.T) {
	t.Parallel()
	named := regexp.MustCompile(`(GET|PUT|POST|DELETE) (/[^ ?\[]*)`)
	otherBoard := regexp.MustCompile(`\[/v1/boards/\$\d]`)
	parameter := regexp.MustCompile(`\{\w+\}|\$\d|\bID\b`)
	run(t, func(t *testing.T, c *session) {
		served, _ := c.call(200, "GET /", "").get("routes").(map[string]any)
		known := map[string]bool{}
		for route := range served {
			known[parameter.ReplaceAllString(route, "*")] = true
		}
		for name, action := range hint.Actions {
			routes := named.FindAllStringSubmatch(otherBoard.ReplaceAllString(action.Route, ""), -1)
			if len(routes) == 0 && action.Command != "" && action.Route != "" {
				t.Errorf("%s: %q is no route", name, action.Route)
			}
			for _, route := range routes {
				if path := parameter.ReplaceAllString(route[2], "*"); !known[route[1]+" "+path] && !known[route[1]+" /v1/boards/*"+path] {
					t.Errorf("%s: %s is not served", name, route[0])
				}
			}
		}
	})
}

func TestAViewNamesRoutesInItsFooterAndNowhereElse(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const foreign = "é (1 not shown: see raftboard list, get, history)"
		for i := range 30 {
			c.call(200, fmt.Sprintf("POST /append/facts/%d", i), `"`+foreign+`"`)
		}
		text, _ := c.call(200, "GET /view?pattern=facts/*&mine=true&limit_tokens=200", "").get("text").(string)
		if !strings.Contains(text, foreign) || !strings.Contains(text, "Z: see GET /keys and GET /history)\n</board_view") {
			t.Error(text)
		}
	})
}
