package httpapi_test

import (
	"strings"
	"testing"
)

// Red's sum is outdated through a result of blue's, whose key red must not learn from that.
func TestAnOutdatedResultIsWithheldAndItsCauseStaysInItsScope(t *testing.T) {
	t.Parallel()
	runWithTLS(t, certify(t), func(t *testing.T, n *securedNode) {
		login := func(name, scope string) *session {
			return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", `{"principal":"`+name+`",`+scope+`}`).text("token"))
		}
		boss := login("boss", `"roles":["worker","orchestrator"]`)
		red := login("red", `"roles":["worker","orchestrator"],"keys":["claims/red/**"]`)
		claim := func(key string) *reply { return boss.call(200, "POST /claims", `{"key":"`+key+`"}`) }
		boss.call(200, "POST /items", `{"key":"claims/blue/secret","value":1}`)
		boss.call(200, "POST /items", `{"key":"claims/red/sum","value":2}`)
		boss.call(200, claim("claims/blue/secret").leaseRoute("complete"), `{"result":10}`)
		sum := claim("claims/red/sum")
		boss.call(200, sum.leaseRoute("wait"), `{"name":"parts","keys":["claims/blue/secret"]}`)
		boss.call(200, sum.leaseRoute("complete"), `{"result":"twenty"}`)
		boss.call(200, "POST /items/retry", `{"key":"claims/blue/secret","status":"done"}`)

		for _, read := range []struct {
			status     int
			line, want string
			hasValue   bool
		}{
			{200, "GET /results?pattern=claims/red/*", `"all_done":false`, false},
			{200, "GET /results?pattern=claims/red/*&wait_ms=60000&unfinished", `"status":"outdated"`, false},
			{200, "GET /results?pattern=claims/red/*&outdated", `"all_done":true`, true},
			{409, "GET /results/claims/red/sum", `POST /items/accept`, false},
			{200, "GET /results/claims/red/sum?outdated", `"standing":"outdated"`, true},
			{200, "GET /queue?pattern=claims/red/*", `"withdrawn":{"outdated":1`, false},
			{200, "GET /claims?pattern=claims/red/*&status=outdated", `"standing":"outdated"`, false},
			{200, "GET /search?pattern=claims/red/*&status=outdated", `"standing":"outdated"`, false},
			{200, "GET /why/claims/red/sum", `"what":"outdated"`, false},
		} {
			body := red.call(read.status, read.line, "").body
			if !strings.Contains(body, read.want) || strings.Contains(body, "twenty") != read.hasValue || strings.Contains(body, "blue") {
				t.Errorf("%s: %s", read.line, body)
			}
		}
		if why := boss.call(200, "GET /why/claims/red/sum", "").body; !strings.Contains(why, "a result of claims/blue/secret") {
			t.Errorf("why does not name the cause: %s", why)
		}
		red.call(200, "POST /items/accept", `{"pattern":"claims/red/*"}`)
		red.call(200, "GET /results/claims/red/sum", "")
	})
}
