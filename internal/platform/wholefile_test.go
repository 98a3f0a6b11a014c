package platform

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestAWholeFileLeavesTheOldContentOrTheNewAndNothingElse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	path, refused := filepath.Join(dir, "file"), errors.New("refused")
	if err := errors.Join(MakeDirs(dir, 0o700), os.WriteFile(path+".tmp", []byte("left by a crash"), 0o400)); err != nil {
		t.Fatal(err)
	}
	first, second := FillInPlaceOf(path, []byte("first")), FillInPlaceOf(path, []byte("second"))
	for i, step := range []struct {
		file WholeFile
		err  error
		want string
	}{
		{WholeFile{Fill: first, Temp: path + ".tmp", Publish: PublishNew}, nil, "first"},
		{WholeFile{Fill: second, Publish: PublishNew}, fs.ErrExist, "first"},
		{WholeFile{Fill: func(f *os.File) error { return errors.Join(second(f), refused) }}, refused, "first"},
		{WholeFile{Fill: second, Check: func(string) error { return refused }}, refused, "first"},
		{WholeFile{Fill: second}, nil, "second"},
	} {
		step.file.Path = path
		err := step.file.Write()
		got, _ := os.ReadFile(path)
		if entries, _ := os.ReadDir(dir); !errors.Is(err, step.err) || string(got) != step.want || len(entries) != 1 {
			t.Errorf("step %d returned %v, and left %q among %v", i, err, got, entries)
		}
	}
}
