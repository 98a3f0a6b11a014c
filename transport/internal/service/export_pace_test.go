package service_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

// slowLink takes a minute for each 256 KiB.
type slowLink struct{ meanwhile func() }

func (l slowLink) Write(data []byte) (int, error) {
	time.Sleep(time.Duration(len(data)) * time.Minute / (256 << 10))
	l.meanwhile()
	return len(data), nil
}

func TestASlowExportGoesOnUnlessTheClusterWritesMuchMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "w", Dialer: cluster.Dialer("w"), NoLeader: time.Minute, Timeout: time.Minute})
		must(c, err)
		defer func() { _ = c.Close() }()
		ctx, b, value := t.Context(), c.Board(""), fmt.Appendf(nil, "%q", strings.Repeat("x", 60_000))
		write := func() { must(b.Append(ctx, "facts/a", value, client.AppendOptions{})) }
		for range 110 {
			write()
		}
		must(c.Cluster().SetMemoryBudget(ctx, 20<<20))
		must(b.Export(ctx, slowLink{func() {}}))
		left := 60
		_, err = b.Export(ctx, slowLink{func() {
			for ; left > 0; left-- {
				write()
			}
		}})
		if !errors.Is(err, client.ErrSlowReader) || !strings.Contains(err.Error(), "meanwhile") {
			t.Errorf("beside many writes: %v", err)
		}
	})
}
