package transport_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAJobGetsOnlyTheFilesThatItsTokenReaches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, dir, quiet := guardedCluster(t), t.Context(), t.TempDir(), client.TransferOptions{}
		claim := func(b *client.Board, key string) *client.Lease {
			loop, err := b.OpenLoop(ctx, client.LoopOptions{})
			wantError(t, "open a loop", err, nil)
			lease, res, err := loop.Claim(ctx, key, client.ClaimOptions{})
			if lease == nil {
				t.Fatal(res, err)
			}
			return lease
		}
		all := g.operator.Board("default")
		file, err := all.Upload(ctx, "a.txt", strings.NewReader("text"), 4, quiet)
		wantError(t, "upload", err, nil)
		files := []*boardpb.Attachment{file}
		_, err = all.PostAll(ctx, []*boardpb.Item{{Key: "claims/secret", Value: []byte("1")},
			{Key: "claims/open", Value: []byte("1"), Needs: []string{"claims/secret"}, Attachments: files}}, client.PostAllOptions{})
		wantError(t, "post", err, nil)
		_, err = claim(all, "claims/secret").CompleteWith(ctx, client.Done{Attachments: files})
		wantError(t, "complete", err, nil)

		scoped := workerNamed("w1")
		scoped.Keys = []string{"claims/open"}
		_, token := g.token(scoped, 0)
		some := g.client(client.Config{Token: token}).Board("default")
		err = claim(some, "claims/open").Download(ctx, dir, quiet)
		wantError(t, "the job's files", err, client.ErrForbidden)
		if got, _ := os.ReadDir(dir); len(got) != 1 || got[0].Name() != "a.txt" || !strings.Contains(fmt.Sprint(err), "claims/secret") {
			t.Errorf("the job got %v and %v", got, err)
		}
		_, err = some.Download(ctx, "claims/secret", "a.txt", io.Discard, quiet)
		wantError(t, "a download by key", err, client.ErrForbidden)
		_, err = some.UploadDir(ctx, dir, quiet)
		wantError(t, "an upload with a scope", err, nil)
		_, err = g.client(client.Config{}).Board("default").Download(ctx, "claims/open", "a.txt", io.Discard, quiet)
		wantError(t, "a download without a token", err, client.ErrUnauthenticated)
	})
}
