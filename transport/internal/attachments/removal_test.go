//go:build medium || long

package attachments_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestARemovalKeepsTheOnlyCopyOfAFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first, others   string // their stores
		dead            bool
		refusal, advice string
	}{
		{first: "default", others: "default", refusal: "only copy of 2 ", advice: "keep the folder FOLDER"},
		{first: "named", others: "empty", refusal: "only copy of 2 ", advice: "keep the folder FOLDER"},
		{first: "default", others: "early copy", refusal: "only copy of 1 ", advice: "keep the folder FOLDER"},
		{first: "named", others: "early copy", refusal: "only copy of 1 ", advice: "keep the folder FOLDER"},
		{first: "default", others: "whole copy", advice: "keep the folder FOLDER"},
		{first: "default", others: "default", dead: true, advice: "the folder attachments in its data directory"},
		{first: "named", others: "same", advice: "of no more use"},
		{first: "named", others: "same", dead: true, advice: "of no more use"},
	} {
		t.Run(c.first+" and "+c.others, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stores := map[string]string{"named": t.TempDir(), "empty": t.TempDir(), "early copy": t.TempDir(), "whole copy": t.TempDir()}
				stores["same"] = stores[c.first]
				f := start(t, stores[c.first])
				name, folder := f.Member(0).Name, cmp.Or(f.stores[0], filepath.Join(f.Member(0).Dir, "attachments"))
				for _, to := range []string{"early copy", "whole copy"} {
					f.put("facts/a", []byte(to))
					noError(os.CopyFS(stores[to], os.DirFS(folder)))
				}
				f.stores = append(f.stores, stores[c.others], stores[c.others])
				for _, joiner := range []string{"second", "third"} {
					noError(f.TryRestart(must(f.NewMember(joiner)).Index))
				}
				f.eventually("all vote", func() bool { return f.AllReady() && f.status().Voters == 3 })
				if c.dead {
					f.Kill(0)
					time.Sleep(10 * time.Second)
				}
				cluster := f.dial().Cluster()
				answer, err := cluster.Remove(t.Context(), name)
				if c.refusal != "" {
					if err == nil || !strings.Contains(err.Error(), c.refusal) || !strings.Contains(err.Error(), folder) {
						t.Fatalf("got %v and %v, want a refusal with %q and the folder", answer, err, c.refusal)
					}
					answer, err = cluster.ForceRemove(t.Context(), name)
				}
				if err != nil || !strings.Contains(answer.Message, strings.ReplaceAll(c.advice, "FOLDER", folder)) {
					t.Errorf("got %v and %v, want %q", answer, err, c.advice)
				}
			})
		})
	}
}
