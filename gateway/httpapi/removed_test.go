package httpapi_test

import "testing"

func TestARemovedNameIsRefusedWithItsReplacement(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(404, "POST /items/reopen", `{"key":"claims/a"}`).want(`{"hint":"~POST /items/retry with \"status\":\"done\""}`)
		c.call(404, "POST /items/unpark", `{"key":"claims/a"}`).want(`{"hint":"~unpark: POST /items/retry"}`)
		for _, member := range []string{`"backs_off_alone":true`, `"policy":{"ride_out_ms":0}`} {
			body := `{"nonce":"n","process":{"host":"h","worker_id":"w","pattern":"claims/*",` + member + `}}`
			c.call(400, "POST /loops", body).want(`{"hint":"~retry_for_ms"}`)
			for _, released := range []string{"raftboard-python", "raftboard-typescript"} {
				answer := c.open("POST /loops", body, "User-Agent: "+released)
				if must(t, answer.Body.Close()); answer.StatusCode != 200 {
					t.Errorf("%s sends %s, and gets %s", released, member, answer.Status)
				}
			}
		}
	})
}
