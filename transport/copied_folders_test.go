//go:build unix

package transport

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestWhichFoldersGoAlongWithADataDirectory(t *testing.T) {
	data, elsewhere := t.TempDir(), t.TempDir()
	in := func(name string) string { return filepath.Join(data, name) }
	if err := errors.Join(os.Mkdir(in("inside"), 0o700), os.Symlink(elsewhere, in("link"))); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{in("inside"): true, in("later"): true, in("link"): false, in("link/later"): false, elsewhere: false} {
		if got := goesAlong(dir, data); got != want {
			t.Errorf("%s: %v", dir, got)
		}
	}
}
