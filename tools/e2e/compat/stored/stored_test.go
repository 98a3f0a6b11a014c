//go:build compat

package stored

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestStoredDataDirectoriesOpenWholeAndWorkGoesOn(t *testing.T) {
	eachRelease(t, []string{"wal", "boltdb"}, func(t *testing.T, fixtures, store string) {
		n := unpack(t, filepath.Join(fixtures, store+".tar.gz"))
		flags := []string{"--log-store", store, "--attachments="}          // the default of serve, which demo-node changes
		if level := n.file("level"); level == strconv.Itoa(state.Level6) { // a node cannot be held at an older one
			n.start(level, flags...)
			n.follow("records.txt")
		}
		n.start(strconv.Itoa(boardpb.MaxLevel), flags...)
		n.follow("records.txt")
		n.follow("use.txt")
	})
}

func TestStoredBackupsRestoreAndWorkGoesOn(t *testing.T) {
	eachRelease(t, []string{"snapshot", "board"}, func(t *testing.T, fixtures, kind string) {
		n := unpack(t, filepath.Join(fixtures, "backup.tar.gz"))
		n.start(strconv.Itoa(boardpb.MaxLevel), "--attachments=attachments")
		n.follow(kind + ".txt")
	})
}

func eachRelease(t *testing.T, kinds []string, test func(t *testing.T, fixtures, kind string)) {
	t.Parallel()
	dirs, err := filepath.Glob("../testdata/releases/" + cmp.Or(os.Getenv("RELEASE"), "*"))
	must(t, err)
	if len(dirs) == 0 {
		t.Fatal("there are no fixtures: run tools/compat.sh store")
	}
	for _, dir := range dirs {
		for _, kind := range kinds {
			t.Run(filepath.Base(dir)+"/"+kind, func(t *testing.T) {
				t.Parallel()
				test(t, dir, kind)
			})
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
