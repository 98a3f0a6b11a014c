package attachments_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (f *fixture) erase(boardName string, targets ...string) {
	f.t.Helper()
	f.apply(&boardpb.Command{Board: boardName, Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{Targets: targets}}})
}

func (f *fixture) scrub(backups bool) {
	f.t.Helper()
	f.apply(&boardpb.Command{Op: &boardpb.Command_Scrub{Scrub: &boardpb.Scrub{Backups: backups}}})
}

func (f *fixture) awaitsFiles() bool {
	return slices.ContainsFunc(f.status().Nodes, func(n *wirepb.NodeState) bool { return n.Scrub.GetAttachments() > 0 })
}

// wantBytes checks which of some words lie below a directory as soon as the status says that the erased files are gone.
func (f *fixture) wantBytes(dir string, words map[string]bool) {
	f.t.Helper()
	f.eventually("the erased files are deleted", func() bool { return !f.awaitsFiles() })
	var all []byte
	var paths string
	noError(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			all, paths = append(all, must(os.ReadFile(path))...), paths+path
		}
		return err
	}))
	for word, want := range words {
		hasContent, hasManifest := bytes.Contains(all, []byte(word)), strings.Contains(paths, sumOf([]byte(word)))
		if hasContent != want || hasManifest && !want {
			f.t.Errorf("%s has %q: %v, and a file named after it: %v", dir, word, hasContent, hasManifest)
		}
	}
}

func TestAnErasedFileGoesAtOnceUnlessAnotherRecordOrBoardUsesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f := start(t, store, store, store)
		f.put("findings/ann/forked", []byte("in the fork"))
		f.apply(&boardpb.Command{Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: "default", Name: "copy"}}})
		f.put("findings/ann/own", []byte("only hers"))
		f.put("findings/ann/logo", []byte("the logo"))
		f.put("findings/bob/logo", []byte("the logo"))
		f.erase("default", "findings/ann/**")
		if !f.awaitsFiles() {
			t.Error("the status shows no file to be deleted")
		}
		f.wantBytes(store, map[string]bool{"only hers": false, "the logo": true, "in the fork": true})
		f.want(1, "findings/bob/logo", []byte("the logo"))
		f.erase("copy", "findings/ann/forked@1")
		f.deleteBoard("default") // the logo has its grace period again
		time.Sleep(time.Minute)
		f.wantBytes(store, map[string]bool{"the logo": true, "in the fork": false})
	})
}

func TestAnErasureLosesNoUploadOfTheSameContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := t.TempDir()
		f := start(t, store)
		wanted, unwanted := []byte("wanted again"), []byte("sent twice")
		f.put("findings/ann/a", wanted)
		f.put("findings/ann/b", unwanted)
		uploaded := f.piece(0, len(wanted), "", wanted)
		f.piece(0, len(unwanted), "", unwanted)
		f.erase("default", "findings/ann/**")
		for seed := range byte(10) { // the other files of a large directory
			time.Sleep(30 * time.Second)
			f.piece(0, 10, "", content(seed, 10))
		}
		f.attach("findings/bob/a", uploaded)
		if !f.awaitsFiles() {
			t.Error("the status hides a file that is still there")
		}
		time.Sleep(time.Minute)
		f.wantBytes(store, map[string]bool{string(wanted): true, string(unwanted): false})
		f.want(0, "findings/bob/a", wanted)
	})
}

func TestFilesInTheirGracePeriodGoOnlyWithTheOldBackups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startLone(t)
		dir := f.Member(0).Dir
		f.put("facts/a", []byte("deleted earlier"))
		time.Sleep(61 * time.Minute)
		f.deleteBoard("default")
		f.put("facts/b", []byte("still in use"))
		f.piece(0, len("never attached"), "", []byte("never attached"))
		f.piece(0, 1<<20, "", []byte("broken off"))
		f.scrub(false)
		time.Sleep(2 * time.Minute)
		words := map[string]bool{"deleted earlier": true, "never attached": true, "broken off": true, "still in use": true}
		f.wantBytes(filepath.Join(dir, "attachments"), words)
		f.wantBackedUp("deleted earlier")

		f.scrub(true)
		words["deleted earlier"], words["never attached"], words["broken off"] = false, false, false
		f.wantBytes(filepath.Join(dir, "attachments"), words)
		f.eventually("the backups are replaced", func() bool {
			status := f.status()
			return slices.Min(status.Nodes[0].Backups.Indexes) >= status.Cluster.BackupsIndex
		})
		f.wantBytes(filepath.Join(dir, "backups"), words)

		f.deleteBoard("default") // the new backup needs the grace period of this file
		time.Sleep(10 * time.Minute)
		f.wantBytes(filepath.Join(dir, "attachments"), words)
	})
}
