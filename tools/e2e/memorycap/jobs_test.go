//go:build deploy

package memorycap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	wirepb "raftboard/transport/pb"
)

const (
	inputBytes, resultBytes = 8 << 10, 4 << 10

	jobsPerPost = 50
	postsAhead  = 20 // of the worker
	patience    = 10 * time.Minute
)

// corpus is 16 MiB of words, of which a few are frequent and most are rare.
var corpus = sync.OnceValue(func() (text []byte) {
	ranks := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.1, 3, 50_000)
	for len(text) < 16<<20 {
		text = append(text, word(ranks.Uint64())+" "...)
	}
	return text
})

func word(rank uint64) (text string) {
	const consonants, vowels = "bdfgklmnprtvz", "aiou"
	for rank += 52; rank > 0; rank /= 52 {
		text += string([]byte{consonants[rank%13], vowels[rank/13%4]})
	}
	return text
}

// prose is a JSON string that only this item has.
func prose(key string, size int) []byte {
	value := fmt.Appendf(make([]byte, 0, size), `"%s %d `, key, size)
	from := crc64.Checksum(value, crc64.MakeTable(crc64.ECMA)) % uint64(len(corpus())-size)
	return append(append(value, corpus()[from:][:size-len(value)-1]...), '"')
}

// jobCluster has nodes that run jobs of a usual size.
type jobCluster struct {
	*cluster
	dir          string
	cappedBinary string
	posted       int
}

func startForJobs(t *testing.T, binary string, nodes int, limit uint64, flags ...string) *jobCluster {
	c := &jobCluster{cluster: &cluster{t: t, binary: binary, limit: limit}, dir: t.TempDir()}
	c.cappedBinary = capped(t, binary, limit, "node-1", "node-2", "node-3")
	var err error
	c.Cluster, err = localcluster.Start(t.Context(), localcluster.Options{Binary: c.cappedBinary,
		Dir: c.dir, Nodes: nodes, As: "tester", Flags: flags, Say: func(who, what string) { t.Log(who, what) }})
	t.Cleanup(c.closeAndExplain)
	check(t, err)
	check(t, c.AwaitLevel(t.Context()))
	c.await("the budget did not follow the limit", func() bool { return c.Status(t.Context()).GetMemory().GetSmallestNodeBytes() == limit })
	c.board = c.Client.Board("default")
	return c
}

func (c *jobCluster) await(otherwise string, done func() bool) {
	c.t.Helper()
	check(c.t, c.Await(c.t.Context(), patience, otherwise, done))
}

func (c *jobCluster) awaitHealthy() {
	c.t.Helper()
	c.await("not all nodes became ready voters", func() bool {
		ready := 0
		for _, n := range c.Status(c.t.Context()).GetNodes() {
			if n.Ready && n.Suffrage == "voter" {
				ready++
			}
		}
		return ready == len(c.Nodes)
	})
}

// post makes up to so many posts, and returns how many items the memory budget took.
func (c *jobCluster) post(posts int) (taken int) {
	for range posts {
		items := make([]*boardpb.Item, jobsPerPost)
		for i := range items {
			key := fmt.Sprintf("claims/run/%07d", c.posted+i)
			items[i] = &boardpb.Item{Key: key, Value: prose(key, inputBytes)}
		}
		_, err := c.board.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}})
		if refused, is := errors.AsType[*client.Error](err); is && refused.Result.GetField() == boardpb.FieldMemoryBudget {
			break
		}
		check(c.t, err)
		c.posted, taken = c.posted+len(items), taken+len(items)
	}
	return taken
}

// finishUntilFull posts and finishes jobs until the memory budget takes no more, and returns their number.
func (c *jobCluster) finishUntilFull() int { return c.finishUpTo(math.MaxInt) }

// finishUpTo also stops at a number.
// One worker runs them all, because a board remembers the ended loops of each worker for an hour.
func (c *jobCluster) finishUpTo(most int) (finished int) {
	ctx, stop := context.WithCancel(c.t.Context())
	var worker sync.WaitGroup
	defer worker.Wait()
	defer stop()
	worker.Go(func() {
		err := c.board.Work(ctx, client.WorkOptions{Pattern: "claims/**", Concurrency: 32},
			func(_ context.Context, l *client.Lease) (client.Done, error) {
				return client.Done{Result: prose(l.Key(), resultBytes)}, nil
			})
		if ctx.Err() == nil {
			c.t.Errorf("the worker has ended: %v", err)
		}
	})
	for finished < most {
		taken := c.post(postsAhead)
		if taken == 0 {
			break
		}
		finished += taken
		c.await("the jobs were not finished", func() bool {
			queue, _, _ := c.board.Queue(ctx, "claims/**", client.ReadOptions{})
			return queue.GetCounts().GetDone() == uint64(finished)
		})
	}
	return finished
}

// wantJobs compares each input and result on each running node.
func (c *jobCluster) wantJobs(want int) {
	c.t.Helper()
	for _, n := range c.Nodes {
		if n.Alive() {
			c.wantJobsOn(n, want)
		}
	}
}

func (c *jobCluster) wantJobsOn(n *localcluster.Node, want int) {
	c.t.Helper()
	conn, err := grpc.NewClient(n.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials())) // the Go client would choose a node
	check(c.t, err)
	defer func() { _ = conn.Close() }()
	ctx := metadata.AppendToOutgoingContext(c.t.Context(), "raftboard-as", "tester")
	got, query := 0, &wirepb.ResultsQuery{Pattern: "claims/**"}
	for more := true; more; more = query.After != "" {
		page, err := wirepb.NewBoardClient(conn).Read(ctx, &wirepb.ReadRequest{Board: c.board.Name(), Query: &wirepb.ReadRequest_Results{Results: query}})
		if err != nil || page.Failure != nil {
			c.t.Fatalf("%s: %v, %v", n.Name, err, page.GetFailure())
		}
		for _, item := range page.GetResults().Items {
			if !bytes.Equal(item.Input, prose(item.Key, inputBytes)) || !bytes.Equal(item.Result, prose(item.Key, resultBytes)) {
				c.t.Fatalf("%s has another input or result for %s", n.Name, item.Key)
			}
			got++
		}
		query.After = page.GetResults().Next
	}
	if got != want {
		c.t.Fatalf("%s has %d of %d results", n.Name, got, want)
	}
}

// eachFile visits the files under a path. A node may remove one meanwhile.
func eachFile(path string, visit func(*os.File, fs.FileInfo)) {
	_ = filepath.WalkDir(path, func(path string, _ fs.DirEntry, _ error) error {
		if file, err := os.Open(path); err == nil {
			defer func() { _ = file.Close() }()
			if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
				visit(file, info)
			}
		}
		return nil
	})
}

func (c *jobCluster) emptyPageCache() {
	eachFile(c.dir, func(file *os.File, info fs.FileInfo) { check(c.t, platform.Uncache(file, 0, info.Size())) })
}

// diskBytes is what the files under a path of the cluster's directory take.
func (c *jobCluster) diskBytes(path ...string) (total uint64) {
	eachFile(filepath.Join(c.dir, filepath.Join(path...)), func(_ *os.File, info fs.FileInfo) { total += platform.AllocatedBytes(info) })
	return total
}

// metric reads one number without labels from a node.
func (c *jobCluster) metric(n *localcluster.Node, name string) float64 {
	response, err := http.Get("http://" + n.Admin + "/metrics")
	check(c.t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	check(c.t, err)
	line := regexp.MustCompile(`(?m)^` + name + ` .*`).Find(text)
	value, err := strconv.ParseFloat(strings.TrimPrefix(string(line), name+" "), 64)
	check(c.t, err)
	return value
}

// timed reports how long something takes with a cold page cache.
func (c *jobCluster) timed(what string, do func()) {
	c.t.Helper()
	c.emptyPageCache()
	began := time.Now()
	do()
	c.t.Logf("%s took %.2f s", what, time.Since(began).Seconds())
}

func (c *jobCluster) timeCommand(args ...string) {
	c.t.Helper()
	c.timed(strings.Join(args, " "), func() { c.must(args...) })
}
