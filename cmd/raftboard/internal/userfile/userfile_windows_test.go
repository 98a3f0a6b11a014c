package userfile

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// fileBeingRead creates a file and keeps it open for a second, during which Windows refuses to replace it.
func fileBeingRead(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	closing := time.AfterFunc(time.Second, func() { _ = reader.Close() })
	t.Cleanup(func() {
		if closing.Stop() {
			_ = reader.Close()
		}
	})
	return path
}

func TestReplaceWaitsForAnotherProgramToCloseTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := fileBeingRead(t)
		if err := Replace(path, Content{Write: writing("new")}); err != nil {
			t.Fatal(err)
		}
		wantOnlyFile(t, path, "new")
	})
}

func TestEditWaitsForAnotherProgramToCloseTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := fileBeingRead(t)
		if _, err := Edit(path, func(string) (string, error) { return "new", nil }); err != nil {
			t.Fatal(err)
		}
		wantOnlyFile(t, path, "new")
	})
}
