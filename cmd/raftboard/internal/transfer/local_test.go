package transfer

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"raftboard/fsm/filelist"
)

func TestFindSkipsRepeatsAndStopsAtTheLimit(t *testing.T) {
	t.Chdir(t.TempDir())
	var before []File
	for i := range filelist.MaxFiles - 1 {
		before = append(before, File{Path: strconv.Itoa(i), Name: strconv.Itoa(i)})
	}
	for _, name := range []string{"0", "a", "b"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if files, err := Find(Attach{Paths: []string{"./0", "a", "./a"}}, before...); err != nil || len(files) != filelist.MaxFiles {
		t.Errorf("%d files: %v", len(files), err)
	}
	if _, err := Find(Attach{Paths: []string{"a", "b", "never looked for"}}, before...); err == nil || !strings.Contains(err.Error(), "more than 1000 files") {
		t.Error(err)
	}
}
