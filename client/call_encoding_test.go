package client_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestTextThatIsNotUTF8IsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const latin1 = "caf\xe9"
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, c := background(t), dial(t, cluster, "op", cluster.Addrs()...)
		b := c.Board("default")
		loop, err := b.OpenLoop(ctx, client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		began, errs := time.Now(), map[string]error{}
		_, errs["source"] = loop.Append(ctx, "facts/a", []byte("1"), client.AppendOptions{Source: latin1})
		_, _, errs["key"] = b.Get(ctx, latin1, client.ReadOptions{})
		_, errs["patterns[1]"] = b.Watch(ctx, client.WatchOptions{Patterns: []string{"facts/*", latin1}})
		_, errs["board"] = c.Board(latin1).Export(ctx, io.Discard)
		_, errs["name"] = c.Cluster().Add(ctx, latin1)
		for field, err := range errs {
			if !errors.Is(err, client.ErrBadEncoding) || !strings.Contains(err.Error(), field+" is not UTF-8") {
				t.Errorf("%s: %v", field, err)
			}
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the refusals took %v of virtual time", waited)
		}
		res, err := loop.Append(ctx, "facts/a", []byte("1"), client.AppendOptions{})
		ok(t, "the loop's next write", res, err)
	})
}

func TestAnExportReportsAFailedWriteOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, b := background(t), dial(t, cluster, "op", cluster.Addrs()...).Board("default")
		for range 20 {
			res, err := b.Append(ctx, "facts/a", fmt.Appendf(nil, `"%10000d"`, 1), client.AppendOptions{})
			ok(t, "append", res, err)
		}
		r, w := io.Pipe()
		r.CloseWithError(errors.New("the disk is full"))
		if _, err := b.Export(ctx, w); fmt.Sprint(err) != "the disk is full" {
			t.Errorf("got %v", err)
		}
	})
}
