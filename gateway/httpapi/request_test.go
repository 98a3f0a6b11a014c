package httpapi_test

import "testing"

func TestARetryWithTheJobHeaderIsARound(t *testing.T) {
	t.Parallel()
	for _, guard := range []string{"none", "if_generation", "expect"} {
		t.Run(guard, func(t *testing.T) {
			run(t, func(t *testing.T, c *session) {
				c.post("draft", "review")
				draft := c.call(200, "POST /claims", `{"key":"claims/draft"}`)
				c.call(200, draft.leaseRoute("complete"), "{}")
				c.call(200, "POST /claims", `{"key":"claims/review"}`)
				more := map[string]string{"if_generation": `,"if_generation":` + draft.text("generation"), "expect": `,"expect":1`}[guard]
				c.call(200, "POST /items/retry", `{"key":"claims/draft","status":"done"`+more+`}`, "Raftboard-Job: claims/review").want(`{"changed":1}`)
				c.call(200, "GET /keys/claims/draft", "").want(`{"lease":{"rounds":{"count":1}}}`)
			})
		})
	}
}
