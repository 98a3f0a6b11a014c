package attachments_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestAnUploadContinuesOnOtherNodesAndEveryRangeReadsBack(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store := newStore(t)
		f, data := start(t, store, store, store), content(1, 10_000_001)
		first := f.piece(0, len(data), "", data[:300_001])
		second := f.piece(1, len(data), first.Resume, data[300_001:700_000])
		f.piece(2, len(data), first.Resume, content(2, 399_999)) // a late copy of the piece, with other bytes
		stranger := *f
		stranger.ctx = clustertest.As(t.Context(), "bob")
		f.wantRefusal(stranger.piece(2, len(data), second.Resume, data[:1]).Failure, boardpb.Code_CODE_NOT_FOUND, "resume")
		f.Kill(1)
		last := f.piece(2, len(data), second.Resume, data[second.Stored:])
		if want := fmt.Sprintf("%x", sha256.Sum256(data)); second.Stored != 700_000 || last.Attachment.GetSha256() != want {
			t.Fatalf("after %v: %v, want the hash %s", second, last, want)
		}
		f.attach("facts/a", last)
		f.wantRefusal(f.piece(0, len(data), first.Resume, data[:1]).Failure, boardpb.Code_CODE_NOT_FOUND, "resume")
		f.want(0, "facts/a", data)
		random := rand.New(rand.NewPCG(1, 1))
		for _, edge := range []int{2, 256 << 10, 300_001, 700_000, 700_000 + 8<<20, len(data) - 1} {
			for from := edge - 1; from <= edge+1; from++ {
				length := 1 + random.IntN(600_000)
				if got, failure := f.get(2, "facts/a", from, length); failure != nil || !bytes.Equal(got, data[from:min(from+length, len(data))]) {
					t.Fatalf("%d bytes from %d are wrong: %v", length, from, failure)
				}
			}
		}
		f.put("facts/empty", nil)
		f.want(2, "facts/empty", nil)
	})
}

func TestALostFileIsNamedAndTheSameContentRepairsIt(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		f, data := start(t, newStore(t)), content(1, 600_000)
		f.put("facts/a", data)
		flip := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
		for _, c := range []struct {
			kind, problem string
			change        func([]byte) []byte
		}{
			{"parts", "damaged", flip}, {"parts", "damaged", func(b []byte) []byte { return b[:len(b)-1] }}, {"parts", "missing", nil},
			{"files", "damaged", flip}, {"files", "missing", nil},
		} {
			f.put("facts/a", data)
			f.eventually("the content is stored once", func() bool { return len(f.objects("parts")) == 1 && len(f.objects("files")) == 1 })
			f.want(0, "facts/a@1", data)
			if name := f.objects(c.kind)[0]; c.change == nil {
				noError(f.store.Remove(f.ctx, name))
			} else {
				noError(f.store.Put(f.ctx, name, c.change(must(f.store.Get(f.ctx, name)))))
			}
			got, failure := f.get(0, "facts/a@1", 0, 0)
			f.wantRefusal(failure, boardpb.Code_CODE_ATTACHMENT_LOST, c.problem)
			if !bytes.HasPrefix(data, got) || !strings.Contains(failure.Message, `"a.bin" of facts/a@1`) {
				t.Errorf("%s %s: wrong bytes were sent, or the file is not named: %v", c.kind, c.problem, failure)
			}
			if problems := f.check(&wirepb.CheckAttachmentsRequest{Verify: true}); !strings.Contains(problems, "facts/a@1 "+c.problem) {
				t.Errorf("%s %s: the check says %q", c.kind, c.problem, problems)
			}
		}
	})
}

func TestTheStatusShowsALostFileUntilItIsBackOrUnused(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store, data := newStore(t), content(1, 600<<10) // a recheck continues at the last of its three blocks
		f := start(t, store, store, store)
		f.put("facts/a", data)
		for i, mend := range []func(){
			func() { noError(f.store.Put(f.ctx, f.objects("parts")[0], data)) },
			func() { f.piece(2, len(data), "", data) },
			func() {
				f.apply(&boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "default"}}})
			},
		} {
			f.eventually("the content is stored once", func() bool { return len(f.objects("parts")) == 1 })
			noError(f.store.Put(f.ctx, f.objects("parts")[0], append(slices.Clone(data[:len(data)-5]), "wrong"...)))
			if i == 0 {
				f.get(0, "facts/a", 0, 0)
			} else {
				f.check(&wirepb.CheckAttachmentsRequest{Verify: true})
			}
			if !f.warns("missing or damaged") {
				t.Fatal("the status does not warn")
			}
			mend()
			f.eventually("the warning goes", func() bool { return !f.warns("missing or damaged") })
		}
	})
}

func TestAnUploadThatKeepsRepeatingAPieceLosesItsBytes(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		const size = 1 << 20
		f, data := start(t, newStore(t)), content(1, size/2)
		first := f.piece(0, size, "", data[:100])
		for range 5 {
			if r := f.piece(0, size, first.Resume, data); r.Failure != nil {
				t.Fatal(r)
			}
		}
		f.wantRefusal(f.piece(0, size, first.Resume, data).Failure, boardpb.Code_CODE_NOT_FOUND, "resume")
		if parts := f.objects("parts"); len(parts) > 0 {
			t.Errorf("the store still has %v", parts)
		}
	})
}

func TestALateStreamRemovesAForgottenUploadButNoFile(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		const size = 1 << 20
		f, data := start(t, newStore(t)), content(1, size)
		outlast := func(end func(resume string)) {
			resume := f.piece(0, size, "", data[:1]).Resume
			late := must(wirepb.NewAttachmentsClient(f.conn(0)).Upload(f.ctx))
			noError(late.Send(&wirepb.UploadRequest{Start: &wirepb.UploadStart{Board: "default", Name: "a.bin", Size: size, Resume: resume}}))
			f.eventually("the stream is accepted", func() bool { return must(late.Recv()).Accepted })
			end(resume)
			f.eventually("the record goes", func() bool { return len(slices.Collect(f.Running(0).Node().View().Uploads())) == 0 })
			id, _, _ := strings.Cut(resume, ".")
			noError(f.store.Put(f.ctx, path.Join(f.id, "parts", id, "late"), nil)) // as a stream with several parts would
			_ = late.Send(&wirepb.UploadRequest{Data: content(2, size-1)})
			if all := receive(late.Recv); all[len(all)-1].Failure == nil {
				t.Fatal("the late stream has made a file")
			}
		}
		outlast(func(resume string) {
			f.eventually("repeats end the upload", func() bool { return f.piece(0, size, resume, data[2:]).Failure != nil })
		})
		if parts := f.objects("parts"); len(parts) > 0 {
			t.Errorf("the store still has %v", parts)
		}
		outlast(func(resume string) { f.attach("facts/a", f.piece(0, size, resume, data[1:])) })
		f.want(0, "facts/a", data)
	})
}

func TestAFullBoardRestsBetweenTheSweepsThatUploadsAskFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t, t.TempDir())
		f.put("facts/a", []byte("a"))
		settings := proto.CloneOf(f.Running(0).Node().View().Board("default").Head().Settings)
		settings.MaxBoardAttachmentBytes = new(uint64(1))
		f.apply(&boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: "default", Settings: settings}}})
		began := time.Now()
		for range 11 {
			if r := f.piece(0, 1, "", []byte("b")); r.Failure.GetCode() != boardpb.Code_CODE_LIMIT_ATTACHMENTS {
				t.Fatal(r)
			}
		}
		if took := time.Since(began); took < time.Second {
			t.Errorf("11 sweeps ran in %v", took)
		}
	})
}

func TestNodesThatDoNotShareAStoreRefuseFiles(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store := newStore(t)
		f := start(t, store, store, "")
		for _, next := range []string{newStore(t), store} {
			f.eventually("the status warns", func() bool { return f.warns("do not share a store") })
			for node := range 3 {
				field := "not_shared"
				if f.stores[node] == "" {
					field = "no_store"
				}
				f.wantRefusal(f.piece(node, 1, "", []byte("x")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, field)
			}
			f.stores[2] = next
			f.restart(2)
		}
		f.eventually("the warning goes", func() bool { return !f.warns("store") })
		f.eventually("a file is taken", func() bool { return f.piece(0, 1, "", []byte("x")).Failure == nil })
		f.stores[2] = "" // now that there are files, the next step is still to name the store
		f.restart(2)
		f.wantRefusal(f.piece(2, 1, "", []byte("x")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "not_shared")
	})
}

func TestACopyOfTheStoreDoesNotPassForIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f := start(t, store, store, store)
		f.put("facts/a", []byte("a"))
		f.stores[2] = t.TempDir()
		noError(os.CopyFS(f.stores[2], os.DirFS(store)))
		f.restart(2)
		f.wantRefusal(f.piece(2, 1, "", []byte("b")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "not_shared")
	})
}

func TestAnEmptyStoreIsNoLossOfFilesUntilAnOperatorSaysSo(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		f := start(t, newStore(t))
		f.put("facts/a", []byte("a"))
		f.stores[0] = newStore(t)
		f.restart(0)
		_, failure := f.get(0, "facts/a", 0, 0)
		f.wantRefusal(failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "wrong_store")
		f.wantRefusal(f.piece(0, 1, "", []byte("b")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "wrong_store")
		f.eventually("the status warns", func() bool { return f.warns("--accept-store") })
		if problems := f.check(&wirepb.CheckAttachmentsRequest{AcceptStore: true}); problems != "facts/a@1 missing" {
			t.Errorf("the check says %q", problems)
		}
		f.eventually("the warning goes", func() bool { return !f.warns("store") })
		f.put("facts/b", []byte("b"))
	})
}

func TestARecoveredClusterWaitsForItsStoreAndCopiesItsFiles(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store := newStore(t)
		f := start(t, store)
		f.put("facts/a", []byte("a"))
		before := *f
		noError(f.Stop(0))
		survivor := must(node.OpenSurvivor(f.Member(0).Dir))
		id, _, err := survivor.Recover()
		noError(errors.Join(err, survivor.Close()))
		f.id, f.stores[0] = id, newStore(t)
		f.restart(0)
		_, failure := f.get(0, "facts/a", 0, 0)
		f.wantRefusal(failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "wrong_store")

		f.stores[0] = store
		f.restart(0)
		f.want(0, "facts/a", []byte("a"))
		f.eventually("the file is copied, and its old record has gone", func() bool {
			view := f.Running(0).Node().View()
			return slices.Collect(view.StoredFiles())[0].Owner == id && len(slices.Collect(view.Uploads())) == 0
		})
		if old, own := before.objects("parts"), f.objects("parts"); len(old) != 1 || len(own) != 1 {
			t.Errorf("the earlier id has %v and the new one %v, want one part each", old, own)
		}
	})
}

func TestAnIdleClusterDeletesWhatNoBoardHasAfterTheGracePeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t, t.TempDir())
		wantParts := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			if parts, files := f.objects("parts"), f.objects("files"); len(parts) != want || len(files) != want {
				t.Fatalf("the store has %v and %v, want %d of each", parts, files, want)
			}
		}
		deleteBoard := func(name string) {
			f.apply(&boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: name}}})
		}
		f.apply(&boardpb.Command{Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{AttachmentGraceMs: new(int64(60_000))}}})
		for range 2 { // the same content comes back after its deletion
			f.put("facts/a", []byte("kept"))
			f.want(0, "facts/a", []byte("kept"))
			f.piece(0, 5, "", []byte("never"))
			abandoned := f.piece(0, 8, "", []byte("half"))
			f.apply(&boardpb.Command{Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: "default", Name: "fork"}}})
			deleteBoard("default")
			wantParts(2*time.Minute, 1)
			f.wantRefusal(f.piece(0, 8, abandoned.Resume, []byte("rest")).Failure, boardpb.Code_CODE_NOT_FOUND, "resume")
			deleteBoard("fork")
			wantParts(59*time.Second, 1)
			wantParts(6*time.Second, 0)
		}
	})
}
