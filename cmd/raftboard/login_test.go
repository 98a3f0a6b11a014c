//go:build medium || long

package main

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
)

// loggedIn is a user whose commands must succeed.
type loggedIn struct {
	*testing.T
	dir string // of the profiles
}

func (u loggedIn) env() []string {
	return []string{"RAFTBOARD_CONFIG_DIR=" + u.dir, "RAFTBOARD_AS=", "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_LEADER_WAIT=1m"}
}

func (u loggedIn) run(args ...string) string {
	u.Helper()
	stdout, stderr, status := raftboard(u, u.dir, u.env(), args...)
	if status != 0 {
		u.Fatalf("%s: exit %d: %s", args[0], status, stderr)
	}
	return strings.TrimSpace(stdout)
}

// managedNode is a node that manages its own certificates.
type managedNode struct {
	*background
	data, grpc, url string
}

func launchManaged(t *testing.T, name string, flags ...string) managedNode {
	t.Helper()
	data, grpc, http := t.TempDir(), unusedAddr(), unusedAddr()
	b := launch(t, append([]string{"serve", "--data-dir", data, "--node-name", name, "--grpc-addr", grpc, "--raft-addr", unusedAddr(),
		"--http-addr", http, "--admin-addr", "", "--log-format", "text"}, flags...)...)
	b.says("serving")
	return managedNode{b, data, grpc, "https://" + http}
}

func TestAProfileOutlivesTheNodeThatItWasMadeWith(t *testing.T) {
	t.Parallel()
	user, first := loggedIn{t, t.TempDir()}, launchManaged(t, "n1", "--init")
	login := user.run("invite", "ann", "--role", "operator", "--data-dir", first.data)
	tunnel := strings.Replace(first.grpc, "127.0.0.1", "localhost", 1)
	user.run("login", login, "--profile", "tunnel", "--endpoints", tunnel)
	user.run("login", login, "--profile", "default")

	second := launchManaged(t, "n2", "--join", user.run("invite", "--node"))
	store := profile.Store(user.dir)
	await := func(endpoints []string, url string) {
		t.Helper()
		slices.Sort(endpoints)
		var p profile.Profile
		for range 300 { // a node becomes a member after it listens, and a busy machine may cut a look at the members short
			user.run("list")
			if p, _ = store.Read("default"); slices.Equal(p.Endpoints, endpoints) && slices.Contains(p.URLs, url) {
				return
			}
		}
		t.Fatalf("the profile has %v and %v, want %v and %s", p.Endpoints, p.URLs, endpoints, url)
	}
	await([]string{first.grpc, second.grpc}, second.url)
	user.run("list", "--profile", "tunnel")
	if p, err := store.Read("tunnel"); err != nil || !slices.Equal(p.Endpoints, []string{tunnel}) {
		t.Errorf("the address that the user chose became %v (%v)", p.Endpoints, err)
	}

	for deadline := time.Now().Add(time.Minute); !strings.Contains(user.run("status"), "2/2 voters"); {
		if time.Now().After(deadline) {
			t.Fatal("the second node got no vote")
		}
	}
	user.run("node", "step-down")
	user.run("node", "remove", "n1", "--yes")
	first.signal(syscall.SIGKILL)
	await([]string{second.grpc}, second.url)
}

// It sets a variable, so it cannot run in parallel.
func TestGoProgramsLogInOnRequestAndDevWarnsOfAProfile(t *testing.T) {
	user, node := loggedIn{t, t.TempDir()}, launchManaged(t, "n1", "--init")
	t.Setenv("RAFTBOARD_CONFIG_DIR", user.dir)
	login := user.run("invite", "ann", "--data-dir", node.data)
	wantAnn := func(cfg client.Config, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		c, err := client.Dial(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		if you, err := c.Cluster().WhoAmI(t.Context()); you.GetPrincipal() != "ann" {
			t.Errorf("the client is %v (%v)", you, err)
		}
	}
	wantAnn(client.LoginConfig(t.Context(), login))
	if _, err := client.ProfileConfig(""); err == nil || !strings.Contains(err.Error(), "raftboard login") {
		t.Errorf("without a profile: %v", err)
	}
	user.run("login", login)
	wantAnn(client.ProfileConfig(""))
	t.Setenv("RAFTBOARD_PROFILE", "none")
	wantAnn(client.ProfileConfig("default"))
	if _, err := client.ProfileConfig(""); err == nil {
		t.Error("RAFTBOARD_PROFILE=none gave a profile")
	}

	// A program keeps the token and the authority of its cluster when the profile's name goes to another.
	earlier, err := client.ProfileConfig("default")
	other := launchManaged(t, "m1", "--init")
	user.run("logout", "default")
	user.run("login", user.run("invite", "bob", "--data-dir", other.data))
	wantAnn(earlier, err)
	t.Setenv("RAFTBOARD_PROFILE", "")
	t.Setenv("RAFTBOARD_LOGIN", login)
	if _, err := client.ProfileConfig(""); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("with the string of another cluster in RAFTBOARD_LOGIN: %v", err)
	}

	dev := launchWith(t, []string{"RAFTBOARD_PROFILE="}, "dev", "--grpc-addr", unusedAddr())
	dev.says("you are logged in")
	dev.says("Try: export RAFTBOARD_PROFILE=none; ")

	node.signal(syscall.SIGKILL)
	node.ends()
	if _, err := client.LoginConfig(t.Context(), login); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("without a node: %v", err)
	}
}
