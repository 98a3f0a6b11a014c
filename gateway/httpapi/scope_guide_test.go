package httpapi_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestTheGuideOverMCPNamesOnlyThePlanThatATokenReaches(t *testing.T) {
	t.Parallel()
	runSecured(t, func(t *testing.T, n *securedNode) {
		token := func(fields string) string {
			return "Bearer " + n.operator.call(200, "POST /v1/tokens", "{"+fields+"}").text("token")
		}
		lead := n.stranger.with("Authorization: " + token(`"principal":"lead","roles":["orchestrator"]`))
		lead.call(200, "POST /tools/bb_write", `{"key":"plan/blue","content":"x","expected_version":0,"summary":"s"}`)
		for scope, seesPlan := range map[string]bool{`"keys":["claims/red/**"]`: false, `"roles":["observer"]`: true} {
			const call = `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"bb_guide"}}`
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.stranger.URL(0)+"/mcp", strings.NewReader(call))
			must(t, err)
			request.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"},
				"Authorization": {token(`"principal":"red",` + scope)}}
			response, err := n.stranger.HTTP.Do(request)
			must(t, err)
			body, err := io.ReadAll(response.Body)
			must(t, err)
			must(t, response.Body.Close())
			if guide := string(body); !strings.Contains(guide, "Board default.") || strings.Contains(guide, "plan/blue") != seesPlan {
				t.Errorf("a token with %s got %s", scope, guide)
			}
		}
	})
}
