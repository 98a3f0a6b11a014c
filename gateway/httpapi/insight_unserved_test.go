package httpapi_test

import (
	"strconv"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
)

const getUnserved = "GET /workers?unserved=true"

func TestUnservedItemsAreGroupedByQueueAndAssignee(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postItems(numberedItems("claims/flat-", 4)...)
		c.postItems(numberedItems("claims/monday/", 2)...)
		c.postItems(&boardpb.Item{Key: "claims/tuesday/a"}, &boardpb.Item{Key: "claims/bobs", Assignee: "bob"},
			&boardpb.Item{Key: "claims/later", DelayMs: 3_600_000})
		c.call(200, "GET /workers", "").want(`{"unserved":null}`)
		c.call(200, getUnserved, "").want(`{"unserved":[{"pattern":"claims/*","items":4,"for":null,"first_key":"claims/flat-0"},
			{"pattern":"claims/monday/**","items":2},{"pattern":"claims/*","items":1,"for":"bob"},{"pattern":"claims/tuesday/**","items":1}]}`)
		c.call(200, getUnserved+"&pattern=claims/f*", "").want(`{"unserved":[{"pattern":"claims/f*","items":4}]}`)

		c.setRule(&boardpb.QueueSet{Pattern: "claims/flat-*", Paused: new(true)})
		loop := c.call(200, "POST /loops", `{"process":{"host":"a","worker_id":"w","pattern":"claims/monday/**"}}`).text("loop")
		c.call(200, c.call(200, "POST /claims?loop="+loop, `{"key":"claims/monday/0"}`).leaseRoute("complete"), `{}`)
		c.call(200, "POST /loops", `{"process":{"host":"a","worker_id":"not-bob","pattern":"claims/b*"}}`)
		c.call(200, getUnserved, "").want(`{"unserved":[{"for":"bob"},{"pattern":"claims/tuesday/**","items":1}]}`)

		for _, day := range []string{"wed", "thu", "fri", "sat", "sun"} {
			c.postItems(&boardpb.Item{Key: "claims/" + day + "/a"})
		}
		c.call(200, getUnserved, "").want(`{"unserved":[{"for":"bob"},{"pattern":"claims/fri/**"},{},{},{},{},{}]}`)
		c.call(200, "DELETE /loops/"+loop, "")
		c.call(200, getUnserved, "").want(`{"unserved":[{"pattern":"claims/*/**","items":7},{"for":"bob"}]}`)
	})
}

func TestAProgramThatIsNoWorkerServesAQueueWhileItTakesItems(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postItems(numberedItems("claims/p", 3)...)
		held := c.call(200, "POST /claims", `{"next":"claims/*","ttl_ms":600000}`)
		time.Sleep(time.Minute) // on the test's own clock
		c.call(200, getUnserved, "").want(`{"unserved":null}`)
		c.call(200, held.leaseRoute("complete"), `{}`)
		c.call(200, getUnserved, "").want(`{"unserved":null}`)
		time.Sleep(11 * time.Second)
		c.call(200, getUnserved, "").want(`{"unserved":[{"pattern":"claims/*","items":2}]}`)
	})
}

func TestAnItemThatIsAskedAgainIsListedOnlyOnRequestAndNeedsNoWorker(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.post("job")
		held := c.call(200, "POST /claims", `{"key":"claims/job"}`)
		c.call(200, "POST /items?lease="+held.text("lease"), `{"key":"claims/task","value":1,"for":"ann","child":true}`)
		c.call(202, held.leaseRoute("wait"), `{"name":"w","keys":["claims/task"]}`)
		c.call(200, "GET /asked?all=true", "").want(`{"items":[{"key":"claims/task","unawaited":null}]}`)
		c.call(200, "POST /items/answer", `{"key":"claims/task@1","value":1}`, "Raftboard-As: ann")
		c.call(200, "POST /items/retry", `{"key":"claims/task","status":"done"}`)
		c.call(200, "GET /asked", "").want(`{"items":[]}`)
		c.call(200, "GET /asked?all=true", "").want(`{"items":[{"key":"claims/task","unawaited":true}]}`)
		c.call(200, getUnserved+"&pattern=claims/t*", "").want(`{"unserved":null}`)
	})
}

func TestAnAnswerCountsTheUnservedGroupsThatItLeavesOut(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		items := numberedItems("claims/p", 103)
		for i, item := range items {
			item.Assignee = "worker-" + strconv.Itoa(i)
		}
		c.postItems(items...)
		c.call(200, getUnserved, "").want(`{"unserved_unlisted":3}`)
	})
}
