package httpapi_test

import "testing"

func TestACallerCanGiveUpRoles(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "PUT /keys/plan/a?if_version=0", `{}`, "Raftboard-As: scout")
		c.call(403, "PUT /keys/plan/b?if_version=0", `{}`, "Raftboard-As: scout:worker")
		for _, name := range []string{"scout:", "scout:king", ":worker", "role:operator"} {
			c.call(400, "GET /members", "", "Raftboard-As: "+name)
		}
		c.call(200, "GET /members", "").want(`{"members":[{"member":"scout","state":"guest","last_action":"set","last_key":"plan/a"}]}`)
	})
}

func TestAPostWarnsOfMarkersWithoutEffect(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /transcript", `{"content":"!bogus"}`).want(`{"message":"~!bogus is not a keyword"}`)
	})
}
