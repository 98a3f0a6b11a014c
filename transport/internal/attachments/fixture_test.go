package attachments_test

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	mathrand "math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	"raftboard/transport/internal/blob"
	wirepb "raftboard/transport/pb"
)

func must[T any](value T, err error) T {
	noError(err)
	return value
}

func noError(err error) {
	if err != nil {
		panic(err)
	}
}

// onEitherStore runs a test on virtual time with directories, or under tools/s3.sh on real time with a bucket.
func onEitherStore(t *testing.T, test func(*testing.T)) {
	t.Helper()
	t.Parallel()
	if os.Getenv("TEST_S3") != "" {
		test(t)
	} else {
		synctest.Test(t, test)
	}
}

func newStore(t *testing.T) string {
	t.Helper()
	if bucket := os.Getenv("TEST_S3"); bucket != "" {
		return bucket + "/" + rand.Text()
	}
	return t.TempDir()
}

func content(seed byte, size int) []byte {
	return must(io.ReadAll(io.LimitReader(mathrand.NewChaCha8([32]byte{seed}), int64(size))))
}

type fixture struct {
	*clustertest.Servers
	t      *testing.T
	ctx    context.Context
	stores []string // of each node, from its next start on
	store  *blob.Store
	id     string
}

func start(t *testing.T, stores ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, ctx: clustertest.As(t.Context(), "ann"), stores: stores, store: must(blob.Open(stores[0]))}
	f.Servers = must(clustertest.Open(clustertest.Options{Dir: t.TempDir(), Nodes: len(stores), Configure: func(i int, c *transport.Config) {
		if c.Attachments = f.stores[i]; len(stores) == 1 {
			c.OpenStores = node.OpenStores // a recovery needs real files
		}
	}}))
	t.Cleanup(func() {
		if !strings.HasPrefix(stores[0], "s3:") { // Close lets minutes pass, which only virtual time needs
			f.Close()
		}
		for i := range stores {
			f.Kill(i)
		}
	})
	noError(f.Found())
	f.id = f.status().ClusterId
	return f
}

func (f *fixture) conn(node int) *grpc.ClientConn { return must(f.TryConn("client", node)) }

func (f *fixture) eventually(what string, holds func() bool) { noError(f.Await(what, holds)) }

func (f *fixture) status() *wirepb.StatusResponse {
	return must(wirepb.NewClusterClient(f.conn(0)).Status(f.ctx, &wirepb.StatusRequest{}))
}

func (f *fixture) warns(text string) bool {
	return slices.ContainsFunc(f.status().Warnings, func(w string) bool { return strings.Contains(w, text) })
}

func (f *fixture) restart(i int) {
	noError(f.Stop(i))
	noError(f.TryRestart(i))
	f.eventually("all are ready", func() bool { return f.AllReady() })
}

func (f *fixture) apply(c *boardpb.Command) {
	f.t.Helper()
	if r := must(wirepb.NewBoardClient(f.conn(0)).Apply(f.ctx, &wirepb.ApplyRequest{Command: c})).Result; r.Outcome != boardpb.Outcome_OUTCOME_OK {
		f.t.Fatal(r)
	}
}

// piece sends some of a file to one node, and returns the last response. As a client does, it repeats after unavailable.
func (f *fixture) piece(node, size int, resume string, data []byte) (last *wirepb.UploadResponse) {
	f.eventually("the cluster is available", func() bool {
		stream := must(wirepb.NewAttachmentsClient(f.conn(node)).Upload(f.ctx))
		_ = stream.Send(&wirepb.UploadRequest{Start: &wirepb.UploadStart{Board: "default", Name: "a.bin", Size: uint64(size), Resume: resume, Length: uint64(len(data))}})
		for chunk := range slices.Chunk(data, 100_000) {
			_ = stream.Send(&wirepb.UploadRequest{Data: chunk}) // the response says why it fails
		}
		all := receive(stream.Recv)
		last = all[len(all)-1]
		return last.Failure.GetCode() != boardpb.Code_CODE_UNAVAILABLE
	})
	return last
}

func receive[M any](next func() (*M, error)) (all []*M) {
	for {
		m, err := next()
		if errors.Is(err, io.EOF) {
			return all
		}
		all = append(all, must(m, err))
	}
}

func (f *fixture) attach(key string, uploaded *wirepb.UploadResponse) {
	f.t.Helper()
	if uploaded.Attachment == nil {
		f.t.Fatal(uploaded)
	}
	f.apply(&boardpb.Command{Board: "default", Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: key, Value: []byte("1"), Attachments: []*boardpb.Attachment{uploaded.Attachment}}}})
}

func (f *fixture) put(key string, data []byte) {
	f.t.Helper()
	f.attach(key, f.piece(0, len(data), "", data))
}

func (f *fixture) get(node int, key string, offset, length int) (data []byte, failure *boardpb.Result) {
	request := &wirepb.DownloadRequest{Board: "default", Ref: key, Name: "a.bin", Offset: uint64(offset), Length: uint64(length)}
	for _, m := range receive(must(wirepb.NewAttachmentsClient(f.conn(node)).Download(f.ctx, request)).Recv) {
		data, failure = append(data, m.Data...), m.Failure
	}
	return data, failure
}

func (f *fixture) want(node int, key string, data []byte) {
	f.t.Helper()
	if got, failure := f.get(node, key, 0, 0); failure != nil || !slices.Equal(got, data) {
		f.t.Fatalf("%s has %d bytes that are not the %d expected: %v", key, len(got), len(data), failure)
	}
}

func (f *fixture) wantRefusal(r *boardpb.Result, code boardpb.Code, field string) {
	f.t.Helper()
	if r.GetCode() != code || r.GetField() != field || r.GetHint() == "" {
		f.t.Fatalf("got %v, want %v with the field %q and a hint", r, code, field)
	}
}

func (f *fixture) check(request *wirepb.CheckAttachmentsRequest) (problems string) {
	for _, m := range receive(must(wirepb.NewAttachmentsClient(f.conn(0)).Check(f.ctx, request)).Recv) {
		for _, p := range m.Problems {
			problems += p.Ref + " " + p.Problem
		}
		problems += m.Failure.GetMessage()
	}
	return problems
}

// objects lists the cluster's parts or files.
func (f *fixture) objects(kind string) (names []string) {
	for _, dir := range must(f.store.List(f.ctx, path.Join(f.id, kind))) {
		for _, o := range must(f.store.List(f.ctx, path.Join(f.id, kind, dir.Name))) {
			names = append(names, path.Join(f.id, kind, dir.Name, o.Name))
		}
	}
	return names
}
