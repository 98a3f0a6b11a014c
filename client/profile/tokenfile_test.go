package profile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReadTakesWhatShellsAndEditorsWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	for _, content := range []string{"rb\n", "\ufeffrb\r\n", "\xff\xfer\x00b\x00\r\x00\n\x00", "\xfe\xff\x00r\x00b"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadTokenFile(path); got != "rb" || err != nil {
			t.Errorf("%q was read as %q, %v", content, got, err)
		}
	}
}
