package httpapi_test

import (
	"fmt"
	"testing"

	"raftboard/transport/clustertest"
)

func TestEachPostToAQueueGetsALaterKey(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		previous := "claims/"
		for _, queue := range []string{"claims", "claims/", "claims/*", "claims/**"} {
			key := c.call(200, "POST /items", `{"to":"`+queue+`","value":1}`).want(`{"posted":1}`).text("key")
			if key <= previous || len(key) != len("claims/")+18 {
				t.Errorf("%s follows %s", key, previous)
			}
			previous = key
		}
		for _, members := range []string{`"to":""`, `"to":"claims/a*"`, `"to":"claims","key":"claims/a"`, `"to":"claims","call":"1"`,
			`"to":"claims","skip_existing":true`, `"key":"claims/a","call":"1"`} {
			c.call(400, "POST /items", `{"value":1,`+members+`}`)
		}
		c.call(400, "POST /items", `{"to":"claims"}`).want(`{"field":"value"}`)
		c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":4}}`)
	})
}

func TestAPostToAQueueThatIsSentAgainToAnotherNodeGetsTheSameKeys(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		for key, body := range map[string]string{
			"mine": `{"to":"claims","items":[{"value":1},{"value":1}]}`,
			"lane:0123456789abcdef01234567:000000000001": `{"to":"claims","value":1}`,
		} {
			first := c.at(0).call(200, "POST /items", body, "Idempotency-Key: "+key).text("key")
			c.call(200, "POST /items/cancel", `{"pattern":"claims/*"}`)
			c.call(200, "POST /purge", `{"pattern":"claims/*","cancelled":true}`)
			c.at(1).call(200, "POST /items", body, "Idempotency-Key: "+key).want(`{"replayed":true,"key":"` + first + `"}`)
			c.at(2).call(400, "POST /items", `{"to":"claims","value":2}`, "Idempotency-Key: "+key).want(`{"code":"request_id_reused"}`)
			c.call(200, "GET /queue?pattern=claims/*", "").want(`{"counts":{"ready":0}}`)
		}
	})
}

func TestALaterAttemptOfAModelPostsNothingTwice(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		const input = `{"to":"claims/kids","items":[{"text":"equal"}]}`
		c.post("parent")
		for range 2 {
			lease := c.call(200, "POST /claims", `{"key":"claims/parent"}`).text("lease")
			c.call(200, "POST /tools/bb_post?call=1&lease="+lease, input)
			c.call(200, "POST /tools/bb_post?call=2&lease="+lease, input)
			c.call(200, "POST /items/release", `{"key":"claims/parent"}`)
			c.call(409, "POST /tools/bb_post?call=3&lease="+lease, input)
		}
		c.call(400, "POST /tools/bb_post?call=1", input)
		c.call(200, "POST /items/cancel", `{"pattern":"claims/kids/*"}`).want(`{"changed":2}`)
	})
}

func TestAPostIsRefusedIfASkippedStepMayHaveMadeItInAnyAttempt(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		var lease string
		begin := func() { lease = c.call(200, "POST /claims", `{"key":"claims/parent"}`).text("lease") }
		end := func() { c.call(200, "POST /items/release", `{"key":"claims/parent"}`) }
		post := func(status int, during string) *reply {
			return c.call(status, "POST /items?lease="+lease, `{"to":"claims/kids","value":1,"call":"1","during":[`+during+`]}`)
		}
		c.post("parent")
		begin()
		post(200, `"a"`).want(`{"posted":1}`)
		end()
		begin()
		post(200, `"b"`).want(`{"existing":1}`)
		c.call(200, "POST /claims/"+lease+"/steps", `{"steps":[{"name":"b","value":0}]}`)
		post(200, `"b"`).want(`{"existing":1}`)
		end()
		begin()
		post(400, "").want(`{"field":"unclear_step"}`)
	})
}

func TestALaterAttemptGetsTheKeysOfItsEarlierPosts(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		var lease string
		claim := func(key string) { lease = c.call(200, "POST /claims", `{"key":"`+key+`"}`).text("lease") }
		post := func(status int, members string) *reply {
			return c.call(status, "POST /items?lease="+lease, `{"to":"claims/kids",`+members+`}`)
		}
		const child = `"call":"1","value":{"a":1,"b":2}`
		c.post("parent")
		claim("claims/parent")
		key := post(200, child).text("key")
		c.call(200, "POST /items/release", `{"key":"claims/parent"}`)
		post(409, child).want(`{"code":"stale_lease"}`)
		post(409, `"value":1`).want(`{"code":"stale_lease"}`)
		c.cancelItem(key)
		c.call(200, "POST /purge", `{"pattern":"claims/**","cancelled":true}`).want(`{"purged":1}`)

		claim("claims/parent")
		post(200, `"call":"1","value":{"b":2, "a":1},"delay_ms":5`).want(fmt.Sprintf(`{"existing":1,"key":%q}`, key))
		c.call(404, "GET /keys/"+key, "")
		post(200, child+`,"repost_removed":true`).want(fmt.Sprintf(`{"posted":1,"key":%q}`, key))
		post(200, `"call":"1","value":"another"`).want(`{"posted":1}`)
		post(200, child+`,"for":"ann"`).want(`{"posted":1}`)
		c.call(200, "POST /claims/"+lease+"/complete", `{}`)
		post(200, child).want(`{"posted":1}`)

		// Neither a new item under the same key nor the next holder of a lock continues earlier work.
		c.call(200, "POST /purge", `{"pattern":"claims/parent"}`)
		c.post("parent")
		for _, held := range []string{"claims/parent", "claims/lock", "claims/lock"} {
			claim(held)
			post(200, child).want(`{"posted":1}`)
			c.call(200, "POST /items/release", `{"key":"`+held+`"}`)
			post(409, child)
		}
	})
}

func TestALaterAttemptPostsNothingTwiceWithoutACall(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/parent","value":1}`)
		const one, two = `{"to":"claims/q","value":1}`, `{"to":"claims/q","value":2}`
		var keys []string
		for range 2 {
			post := "POST /items?lease=" + c.call(200, "POST /claims", `{"key":"claims/parent"}`).text("lease")
			keys = append(keys, c.call(200, post, one).text("key")+" "+c.call(200, post, two).text("key"))
			// Nothing tells an equal post from a request that was sent again.
			c.call(400, post, one).want(`{"field":"call"}`)
			c.call(200, "POST /items/release", `{"key":"claims/parent"}`)
		}
		if keys[0] != keys[1] {
			t.Errorf("the attempts got the keys %q", keys)
		}
	})
}

// The Python client of 0.6.0 sends no call beside its caller's idempotency key.
func TestAnIdempotencyKeyTellsAJobsEqualPostsApart(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"key":"claims/parent","value":1}`)
		keys := map[string]string{}
		for _, attempt := range [][]string{{"a", "b", "a"}, {"c", "b"}} {
			post := "POST /items?lease=" + c.call(200, "POST /claims", `{"key":"claims/parent"}`).text("lease")
			for _, name := range attempt {
				key := c.call(200, post, `{"to":"claims/q","value":1}`, "Idempotency-Key: "+name).text("key")
				if first, isKnown := keys[key]; isKnown && first != name {
					t.Errorf("the post %s got the item of the post %s", name, first)
				}
				keys[key] = name
			}
			c.call(200, "POST /items/release", `{"key":"claims/parent"}`)
		}
		if len(keys) != 3 {
			t.Errorf("three posts gave the items %q", keys)
		}
	})
}
