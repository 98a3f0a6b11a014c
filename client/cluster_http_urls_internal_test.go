//go:build medium || long

package client

import (
	"testing"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func TestANodesHTTPURLIsUsedOnlyWhereItMeansThatNode(t *testing.T) {
	for _, c := range []struct{ dialed, told, want string }{
		{"n1.example:8970", "https://:8972", "https://n1.example:8972"},
		{"n1.example:8970", "http://0.0.0.0:80", "http://n1.example:80"},
		{"[fd00::1]:8970", "http://[::]:8972", "http://[fd00::1]:8972"},
		{"n1.example:8970", "https://web.example:443", "https://web.example:443"},
		{"localhost:8970", "http://127.0.0.1:8972", "http://127.0.0.1:8972"},
		{"n1.example:8970", "http://127.0.0.1:8972", ""},
		{"localhost:18970", "http://:8972", ""},
		{"n1.example:8970", "", ""},
	} {
		answer := &wirepb.MembersResponse{NodeId: "1", HttpUrl: c.told, Members: []*boardpb.Node{{Id: "1", GrpcAddr: "n1.example:8970"}}}
		if got := httpURLFrom(c.dialed, answer); got != c.want {
			t.Errorf("%q, reached at %s, gives %q; want %q", c.told, c.dialed, got, c.want)
		}
	}
}
