package httpapi_test

import "testing"

func TestATokenIsCreatedOnceAndRevoked(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /v1/whoami", "", "Raftboard-As: ann").want(`{"principal":"ann"}`)
		for _, bad := range []string{`"roles":["king"]`, `"roles":[]`, `"boards":[]`, `"keys":[]`, `"ttl_ms":-1`} {
			c.call(400, "POST /v1/tokens", `{"principal":"bob",`+bad+`}`)
		}
		const bob = `{"principal":"bob","boards":["apollo"],"keys":["facts/*"],"ttl_ms":60000}`
		made := c.call(200, "POST /v1/tokens", bob, "Idempotency-Key: bob").want(`{"token":"~rbt_"}`).wantHeader("Cache-Control", "no-store")
		c.call(400, "POST /v1/tokens", bob, "Idempotency-Key: bob").want(`{"code":"request_id_reused","message":"~revoke"}`)
		c.call(200, "GET /v1/tokens", "").want(`{"credentials":[{"roles":["worker"],"boards":["apollo"],"keys":["facts/*"],"state":"holds"}]}`)
		c.call(200, "DELETE /v1/tokens/"+made.text("id"), "")
		c.call(404, "DELETE /v1/tokens/aaaaaaaa", "")
		c.call(200, "GET /v1/tokens", "").want(`{"credentials":[{"state":"revoked"}]}`)
	})
}
