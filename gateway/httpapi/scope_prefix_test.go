package httpapi_test

import (
	"strings"
	"testing"
)

func TestAPrefixListsWhatATokenReaches(t *testing.T) {
	t.Parallel()
	runSecured(t, func(t *testing.T, n *securedNode) {
		login := func(fields string) *session {
			return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", `{"principal":"ann"`+fields+`}`).text("token"))
		}
		all, part, below := login(""), login(`,"keys":["findings/red*"]`), login(`,"keys":["findings/**"]`)
		all.call(200, "POST /append/findings/red", "1")
		all.call(200, "POST /append/findings/blue", "1")
		for _, prefix := range []string{"findings", "findings/"} {
			if got := part.call(200, "GET /keys?prefix="+prefix, "").body; !strings.Contains(got, "findings/red") || strings.Contains(got, "blue") {
				t.Errorf("%s lists %s", prefix, got)
			}
		}
		if got := part.call(200, "GET /keys?prefix=findings/red/", "").body; strings.Contains(got, "findings/red") {
			t.Errorf("a final slash lists the key itself: %s", got)
		}
		below.call(200, "GET /keys?prefix=findings&values=true", "").want(`{"keys":[{"key":"findings/blue"},{"key":"findings/red"}]}`)
		part.call(403, "GET /keys?prefix=findings&values=true", "")
		part.call(403, "GET /keys?prefix=facts", "")
		part.call(403, "GET /keys?pattern=findings/*", "")
	})
}
