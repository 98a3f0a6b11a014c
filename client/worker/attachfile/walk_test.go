//go:build unix

package attachfile

import (
	"errors"
	"os"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestALinkThatAppearsAfterTheWalkCannotLeadOut(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()+"/other"
	made := errors.Join(os.WriteFile(outside, nil, 0o600), os.WriteFile(dir+"/file", nil, 0o600), os.Symlink("file", dir+"/link"))
	files, err := Walk(dir, "", "", func(r *boardpb.Result) error { return errors.New(r.Message) })
	if err := errors.Join(made, err, os.Remove(dir+"/file"), os.Symlink(outside, dir+"/file")); err != nil || len(files) != 2 {
		t.Fatal(files, err)
	}
	for _, f := range files {
		if _, err := f.Open(); err == nil {
			t.Errorf("%s leads out of its directory", f.Name)
		}
	}
}
