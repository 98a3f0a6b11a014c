package mcp_test

import (
	"testing"

	"raftboard/client"
)

func TestAnOutdatedResultIsShownOnlyOnceItIsAcceptedOrRedone(t *testing.T) {
	withReviews(t, func(_ *testing.T, _ *client.Board, h host) {
		outdate := func() {
			h.call("bb_steer", args{"action": "retry", "keys": "claims/part"}, `.*That leaves 1 dependent outdated: claims/sum`)
			h.workOn("claims/part*")
		}
		sum := args{"keys": []string{"claims/sum"}, "wait": 1}
		h.call("bb_post", args{"items": []args{{"key": "claims/part", "text": "x"}, {"key": "claims/sum", "text": "x", "needs": []string{"claims/part"}}}}, `posted`)
		h.workOn("claims/part*")
		h.workOn("claims/sum*")
		outdate()
		h.call("bb_claims", sum, `1 outdated.*- claims/sum outdated: it was made from a result of claims/part.*with accept`)
		h.call("bb_claims", args{"status": "outdated"}, `.*; 1 outdated.*- claims/sum outdated by`)
		h.call("bb_steer", args{"action": "retry", "keys": "claims/*", "status": "outdated"}, `sent 1 item`)
		h.workOn("claims/sum*")
		h.call("bb_claims", sum, `1 done.*result: claims/sum@3`)
		outdate()
		h.call("bb_steer", args{"action": "accept", "keys": "claims/sum"}, `accepted 1 item`)
		h.call("bb_claims", sum, `1 done.*result: claims/sum@3`)
	})
}
