package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client/profile"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
)

// Only the client's link takes virtual time, so the clock counts its round trips.
func TestRoundTripsOfOneCommand(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	dir := t.TempDir()
	t.Setenv("RAFTBOARD_CONFIG_DIR", dir)
	t.Setenv("RAFTBOARD_AS", "")
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		authority, err := certs.NewAuthority("test")
		check(err)
		check(os.WriteFile(dir+"/ca.crt", authority.Cert, 0o600))
		var node certs.Paths
		c := clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
			pair, err := authority.Issue(certs.Request{Name: cfg.Name, Hosts: strings.Split(cfg.GRPCAddr, ":")[:1], Nodes: true, TTL: 24 * time.Hour})
			check(err)
			node, err = pair.Write(t.TempDir(), "node", false)
			check(err)
			node.CA = dir + "/ca.crt"
			cfg.Auth, cfg.TLS = transport.AuthToken, node
		}})
		command := func(args ...string) string {
			t.Helper()
			out, err := runOnVirtualTime(t, c, args...)
			check(err)
			return out
		}
		endpoints := slices.Sorted(slices.Values(c.Addrs()))
		token := regexp.MustCompile(`rbt_\S+`).FindString(command("token", "create", "ann", "--role", "operator,orchestrator,worker",
			"--endpoints", endpoints[0], "--cacert", node.CA, "--cert", node.Cert, "--key", node.Key))
		_, err = profile.Store(dir).Save(profile.Profile{Name: "far", Principal: "ann", Endpoints: endpoints, FollowMembers: true,
			URLs: []string{"https://a", "https://b", "https://c"}}, authority.Cert, token)
		check(err)
		t.Setenv("RAFTBOARD_PROFILE", "far")
		if c.Leader() == 0 {
			command("node", "step-down")
		}
		time.Sleep(time.Second)
		for _, m := range c.Members {
			c.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
			c.Net.SetShape(m.Host, clustertest.Others, clustertest.Shape{Delay: roundTrip / 2})
		}
		takes := func(want int, line, answer string) string {
			t.Helper()
			began := time.Now()
			out := command(strings.Fields(line)...)
			found := regexp.MustCompile(answer).FindString(out)
			if trips := int(time.Since(began) / roundTrip); trips != want || found == "" {
				t.Errorf("%s: want %d round trips and %q, got %d and %s", line, want, answer, trips, out)
			}
			return found
		}
		takes(3, "set plan 7", "plan")
		takes(3, "get plan", "7")
		takes(3, "append facts/a 1", "facts/a")
		takes(3, "list", "plan")
		takes(4, "status", "leader")
		takes(4, "post claims/a 1", "posted")
		loop := takes(4, "claim --next claims/*", `l-[0-9a-f]{16}`)
		takes(4, "claims", "claims/a")
		takes(3, "heartbeat claims/a --gen 1 --loop "+loop, "claims/a")
		time.Sleep(time.Minute)
		takes(4, "complete claims/a --loop "+loop, "claims/a")
		time.Sleep(time.Minute) // the loop has the ttl that goes with the lease
		takes(3, "claim claims/b --loop "+loop, "claimed")
		takes(3, "who", "ann")
		takes(3, "why claims/a", "done")
		takes(4, "results claims/** --partial", "claims/a")
		takes(4, "send bob hello", ".")
		takes(3, "inbox", ".")
		takes(5, "queue pause claims/**", "paused")
		takes(4, "post claims/c 1", "is paused")
		takes(4, "__complete get pl", "plan")
	})
}
