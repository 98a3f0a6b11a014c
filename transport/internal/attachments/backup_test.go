package attachments_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func sumOf(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// startLone starts a node with the default store, which keeps two hourly backups.
func startLone(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{t: t, ctx: clustertest.As(t.Context(), "ann")}
	f.Servers = must(clustertest.Open(clustertest.Options{Dir: t.TempDir(), Nodes: 1, Configure: func(_ int, c *transport.Config) {
		c.Attachments, c.Backups = "", transport.Backups{Every: time.Hour, Keep: 2}
	}}))
	t.Cleanup(f.Close)
	noError(f.Found())
	return f
}

func (f *fixture) wantBackedUp(contents ...string) {
	f.t.Helper()
	var got, want []string
	for _, path := range must(filepath.Glob(filepath.Join(f.Member(0).Dir, "backups", "files", "*", "*[0-9a-f]"))) {
		data := must(os.ReadFile(path))
		if got = append(got, string(data)); filepath.Base(path) != sumOf(data) {
			f.t.Errorf("%s holds %q", path, data)
		}
	}
	want = slices.Sorted(slices.Values(contents))
	if slices.Sort(got); !slices.Equal(got, want) {
		f.t.Fatalf("the backups have the files %q, want %q", got, want)
	}
}

func TestScheduledBackupsKeepAFileWhileOneOfThemNeedsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startLone(t)
		f.put("facts/a", []byte("a"))
		time.Sleep(150 * time.Minute)
		f.wantBackedUp("a")
		f.setGrace(time.Minute)
		if notes := fmt.Sprint(f.status().Notes); strings.Contains(notes, "--attachment-grace") {
			t.Errorf("the status says %s", notes)
		}
		f.apply(&boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "default"}}})
		f.put("facts/b", []byte("b"))
		time.Sleep(time.Hour)
		f.wantBackedUp("a", "b")
		time.Sleep(time.Hour)
		f.wantBackedUp("b")
	})
}

func TestABackupThatCannotTakeAFileSaysSoAndCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startLone(t)
		f.put("facts/a", []byte("a"))
		time.Sleep(90 * time.Minute)
		folder := must(filepath.Glob(filepath.Join(f.Member(0).Dir, "backups", "files", "*")))[0]
		inTheWay := filepath.Join(folder, sumOf([]byte("b")))
		noError(os.MkdirAll(filepath.Join(inTheWay, "full"), 0o700))
		f.put("facts/b", []byte("b"))
		time.Sleep(time.Hour)
		if !f.warns("not all attached files") {
			t.Fatalf("the status says %q", f.status().Warnings)
		}
		noError(os.RemoveAll(inTheWay))
		time.Sleep(2 * time.Minute)
		f.wantBackedUp("a", "b")
		if warnings := f.status().Warnings; len(warnings) > 0 {
			t.Errorf("the status still says %q", warnings)
		}
	})
}

func TestOnlyAnOperatorRestoresAFileAndOnlyItsStatedContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startLone(t)
		f.put("facts/a", []byte("a"))
		restore := func(ctx context.Context, stated, sent string) *boardpb.Result {
			stream := must(wirepb.NewAttachmentsClient(f.conn(0)).Upload(ctx))
			noError(stream.Send(&wirepb.UploadRequest{Start: &wirepb.UploadStart{Name: "a", Size: 1, RestoresSha256: sumOf([]byte(stated))}}))
			_ = stream.Send(&wirepb.UploadRequest{Data: []byte(sent)}) // the response says why it fails
			all := receive(stream.Recv)
			return all[len(all)-1].Failure
		}
		f.wantRefusal(restore(f.ctx, "b", "c"), boardpb.Code_CODE_BAD_REQUEST, "restores_sha256")
		f.wantRefusal(restore(clustertest.As(t.Context(), "w1:worker"), "a", "a"), boardpb.Code_CODE_FORBIDDEN, "operator")
	})
}
