package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestSearchFindsByTextStatusAndHolder(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /search?status=held&count=true", "").want(`{"matches":[],"total":0}`)
		c.call(200, "GET /counts", "").want(`{"queues":[{"pattern":"claims/*","held":0},{"pattern":"claims/*/**"}]}`)
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":"CAF\u00c9"},{"key":"claims/b","value":2},{"key":"claims/c","value":3},{"key":"claims/d","value":4}]}`)
		c.call(200, "PUT /keys/results/guest/deep/Needle", "1")
		c.call(200, "POST /claims", `{"key":"claims/b","ttl_ms":20000}`, "Raftboard-As: ann")
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/c"}`).leaseRoute("fail"), `{"reason":"out of memory","park":true}`)
		c.call(200, c.call(200, "POST /claims", `{"key":"claims/d"}`).leaseRoute("fail"), `{"retry_after_ms":600000}`)
		time.Sleep(13 * time.Second)
		c.call(200, "GET /search?status=stalled", "").want(`{"matches":[{"key":"claims/b","stalled":true}]}`)
		c.call(200, "POST /claims", `{"key":"claims/a"}`)
		for query, key := range map[string]string{
			"text=caf%C3%A9": "claims/a", "text=needle": "results/guest/deep/Needle", "text=memory": "claims/c", "holder=ann": "claims/b",
			"status=stalled": "claims/b", "status=parked": "claims/c", "status=retrying": "claims/d", "status=delayed": "claims/d",
			"status=held&oldest_first=true&limit=1": "claims/b", "status=held&pattern=claims/a*": "claims/a",
		} {
			c.call(200, "GET /search?"+query, "").want(`{"matches":[{"key":"` + key + `"}],"next":null}`)
		}
		c.call(200, "GET /search?limit=1&count=true&after=claims/a", "").want(`{"matches":[{"key":"claims/b"}],"total":5,"next":"claims/b"}`)
		c.call(400, "GET /search?text="+strings.Repeat("x", 257), "")
		c.call(400, "GET /search?oldest_first=true", "")
		c.call(200, "POST /items/release", `{"pattern":"claims/*","stalled":true,"expect":1}`)
		c.call(200, "POST /items/retry", `{"pattern":"claims/*","text":"4","expect":1,"status":"delayed"}`)
		c.call(200, "GET /counts", "").want(`{"queues":[{"ready":2,"held":1,"delayed":0,"parked":1},{"ready":0}]}`)
		c.call(200, "POST /claims", `{"key":"claims/d"}`).want(`{"attempt":2}`)
		c.call(400, "POST /items/retry", `{"pattern":"claims/*","expect":1}`)
		c.call(200, "POST /fork", `{"to":"copy"}`)
		c.call(200, "GET /v1/boards/copy/search?status=parked", "").want(`{"matches":[{"key":"claims/c"}]}`)
	})
}

func TestAnActionOnAnOlderGenerationChangesNothing(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for action, step := range map[string][2]string{"release": {"heartbeat", "{}"}, "retry": {"fail", `{"retry_after_ms":600000}`}} {
			key := `{"key":"claims/` + action + `"`
			c.call(200, "POST /items", key+`,"value":1}`)
			c.call(200, c.call(200, "POST /claims", key+"}").leaseRoute("release"), "{}")
			c.call(200, c.call(200, "POST /claims", key+"}").leaseRoute(step[0]), step[1])
			if action == "retry" {
				key += `,"status":"delayed"`
			}
			for range 2 {
				c.call(409, "POST /items/"+action, key+`,"if_generation":1}`, "Idempotency-Key: "+action).want(`{"message":"~generation 2"}`)
			}
			c.call(200, "POST /items/"+action, key+`,"if_generation":2}`)
		}
		c.call(400, "POST /items/release", `{"pattern":"claims/*","expect":0,"if_generation":1}`)
	})
}

func TestADecisionOnAnOlderVersionChangesNothing(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /phases", `{"phases":[{"id":"p"}]}`)
		c.call(200, "POST /phases/p/write", `{"patch":{"a":1},"version_read":0}`)
		id := c.call(200, "POST /phases/p/resolve", `{"strategy":"escalate","local":{"a":2},"version_read":0,"version_seen":1}`).text("field")
		c.call(200, "POST /phases/p/write", `{"patch":{"a":3},"version_read":1}`)
		c.call(409, "POST /phase-conflicts/"+id+"/settle", `{"data":{"a":2},"if_version":1}`).want(`{"version":2}`)
		c.call(200, "POST /phase-conflicts/"+id+"/settle", `{"keep":true,"if_version":2}`).want(`{"version":2}`)
	})
}

func TestDesksAreListedOnce(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /transcript/desks", "").want(`{"desks":[]}`)
		for _, desk := range []string{"ops", "ops-eu", "", "ops"} {
			c.call(200, "POST /transcript", fmt.Sprintf(`{"desk":%q,"content":"hello"}`, desk))
		}
		c.call(200, "GET /transcript/desks", "").want(`{"desks":["General","ops","ops-eu"]}`)
		c.call(200, "GET /transcript/desks?after=ops", "").want(`{"desks":["ops-eu"]}`)
	})
}

func TestStepDownMovesTheLead(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c.call(200, "PUT /keys/draft", "1")
		before := c.call(200, "GET /v1/cluster", "").text("leader.name")
		c.call(200, "POST /v1/cluster/step-down", "{}")
		c.call(200, "GET /keys/draft", "")
		if c.call(200, "GET /v1/cluster", "").text("leader.name") == before {
			t.Fatal(before, "still leads")
		}
	})
}

// The digest for an old client takes a walk over all items, which /counts and /schema would pay for too.
func TestHTTPGetsTheDigestThatTheBoardKeeps(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/a","value":1}`)
		board, _, err := c.Dial("ann").Board("default").Describe(t.Context(), client.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		c.call(200, "GET /v1/boards/default", "").want(fmt.Sprintf(`{"digest":"%x"}`, board.Digest))
	})
}

func TestFindingsAreRankedAndFireTriggers(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const verify = `{"name":"verify","on":"findings/*","post":"claims/verify","existing":true,"max_depth":1}`
		c.call(200, "POST /append/findings/a", `"the pool deadlocks"`, "Raftboard-As: ann")
		c.call(200, "POST /triggers", verify).want(`{"items":"claims/verify/*","changed":true}`)
		c.call(200, "POST /triggers", verify).want(`{"changed":false}`)
		c.call(409, "POST /triggers", strings.Replace(verify, "findings", "facts", 1))
		c.call(200, "POST /claims", `{"next":"claims/verify/*"}`).want(`{"key":"claims/verify/3","depth":1,"input":{"ref":"findings/a@1","author":"ann"}}`)
		c.call(200, "POST /append/findings/b", `"the pool"`, "Raftboard-Item: claims/verify/3")
		c.call(400, "POST /append/findings/b", `1`, "Raftboard-Item: no key")
		c.call(200, "GET /search?status=parked&count=true", "").want(`{"total":1}`)
		c.call(200, "GET /triggers", "").want(`{"triggers":[{"name":"verify","event":"write","posted":2,"waiting":0}]}`)
		c.call(200, "DELETE /triggers/verify", "")
		c.call(404, "DELETE /triggers/verify", "")

		c.call(200, "GET /find?text=pool+deadlock&limit=1", "").want(`{"hits":[{"ref":"findings/a@1","author":"ann","snippet":"the pool deadlocks"}],"total":2}`)
		c.call(200, "GET /find?text=pool+deadlock&offset=1&pattern=findings/*", "").want(`{"hits":[{"ref":"findings/b@1"}]}`)
		c.call(400, "GET /find?text="+strings.Repeat("x", 4097), "")
		c.call(200, "GET /view?about=deadlock", "").want(`{"shown":["findings/a@1"]}`)
	})
}
