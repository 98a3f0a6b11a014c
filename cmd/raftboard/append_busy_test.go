//go:build medium || long

package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/server"
	"raftboard/transport"
)

func TestALoadEndsThoughARivalWritesBeforeEachTxn(t *testing.T) {
	t.Parallel()
	check, dir := commandLine{T: t}.check, t.TempDir()
	var rival atomic.Pointer[client.Board]
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.BootstrapExpect, cfg.Auth = "node", filepath.Join(dir, "data"), 1, transport.AuthOff
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr, cfg.DrainDelay = "127.0.0.1:0", "127.0.0.1:0", "", 0
	cfg.Hooks.BeforeWrite = func(_ context.Context, x *transport.Exchange) (_ string, err error) {
		if x.Operation == "txn" {
			_, err = rival.Load().Append(t.Context(), "facts/busy", []byte("0"), client.AppendOptions{})
		}
		return "", err
	}
	node, err := transport.Start(t.Context(), cfg)
	check(err)
	t.Cleanup(func() { check(node.Stop(context.Background())) })
	check(server.AwaitReady(t.Context(), node))
	conn, err := client.Dial(client.Config{Endpoints: []string{node.GRPCAddr()}, As: "rival"})
	check(err)
	t.Cleanup(func() { check(conn.Close()) })
	rival.Store(conn.Board("default"))
	check(os.WriteFile(filepath.Join(dir, "rows"), []byte("a\nb\nc\n"), 0o600))

	env := []string{"RAFTBOARD_ENDPOINTS=" + node.GRPCAddr()}
	if _, said, status := raftboard(t, dir, env, "append", "facts/busy", "--from=rows", "--wait=1ms"); status != exitcode.State || !strings.Contains(said, "gets no turn") {
		t.Errorf("the load exits with %d: %s", status, said)
	}
}
