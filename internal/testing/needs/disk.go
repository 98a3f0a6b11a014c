package needs

import (
	"os"
	"path/filepath"
	"testing"
)

// OneName tells whether the disk of the temporary directory treats name and other as the same name, as some do with "a" and "A".
func OneName(t testing.TB, name, other string) bool {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
		t.Fatal(err)
	}
	_, err := os.Lstat(filepath.Join(dir, other))
	return err == nil
}
