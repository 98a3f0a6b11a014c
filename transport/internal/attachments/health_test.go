package attachments_test

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
)

func (f *fixture) wantOnlyANote(text string) {
	f.t.Helper()
	if s := f.status(); len(s.Warnings) > 0 || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], text) {
		f.t.Fatalf("got the warnings %q and the notes %q, want only a note with %q", s.Warnings, s.Notes, text)
	}
}

func TestAnUploadToAClusterWithoutAStoreFailsNoCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t, "", "", "")
		f.wantRefusal(f.piece(1, 1, "", []byte("a")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "no_store")
		f.wantOnlyANote("--attachments")
	})
}

func TestOnlyUploadsThatKeepFailingFailTheCheckForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f := start(t, store, store, store)
		noError(f.store.Put(f.ctx, path.Join(f.id, "parts"), nil)) // so the store takes probes, but no file
		failAndWait := func(pause time.Duration) {
			f.wantRefusal(f.piece(0, 1, "", []byte("a")).Failure, boardpb.Code_CODE_STORE_UNAVAILABLE, "down")
			time.Sleep(pause)
		}
		failAndWait(15 * time.Second)
		f.wantOnlyANote("cannot use the store")
		failAndWait(30 * time.Second)
		failAndWait(time.Minute)
		if !f.warns("cannot use the store") {
			t.Error("the status does not warn of an outage")
		}
		noError(os.Remove(filepath.Join(store, f.id, "parts")))
		f.put("facts/a", []byte("a"))
		if s := f.status(); len(s.Warnings)+len(s.Notes) > 0 {
			t.Errorf("after the repair, the status has %q and %q", s.Warnings, s.Notes)
		}
	})
}

func TestMonitoringRarelyWritesToTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f, proofs := start(t, store, store, store), map[string]bool{}
		for range 24 {
			time.Sleep(15 * time.Second)
			for _, n := range f.status().Nodes {
				proofs[string(must(f.store.Get(f.ctx, path.Join(f.id, "nodes", n.Id))))] = true
			}
		}
		if len(proofs) != 6 {
			t.Errorf("three nodes wrote %d proofs in six minutes, want two each", len(proofs))
		}
		f.restart(0) // it trusts no proof from before its start
		began := time.Now()
		if f.put("facts/a", []byte("a")); time.Since(began) > time.Second {
			t.Errorf("the first upload after a restart took %v", time.Since(began))
		}
	})
}
