package server

import (
	"testing"

	"raftboard/transport"
)

func TestTheDashboardURLHasTheNameThatOthersUse(t *testing.T) {
	for _, c := range []struct{ http, advertised, want string }{
		{"10.0.0.1:8972", "", "http://10.0.0.1:8972/ui/"},
		{"10.0.0.1:8972", "n1:8970", "http://n1:8972/ui/"},
		{"0.0.0.0:8972", "n1:8970", "http://n1:8972/ui/"},
		{"127.0.0.1:8972", "n1:8970", "http://127.0.0.1:8972/ui/"}, // that name does not lead to this port
	} {
		cfg := transport.Config{GRPCAddr: "10.0.0.1:8970", HTTPAddr: c.http, AdvertiseGRPC: c.advertised}
		if got := dashboardURL(cfg, c.http); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
