package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestATokenIsMaskedHoweverItsFileWasSaved(t *testing.T) {
	t.Parallel()
	const token = "rbt_1_secret"
	for form, saved := range map[string]string{
		"plain":  token + "\n",
		"BOM":    "\ufeff" + token + "\r\n",
		"UTF-16": "\xff\xfe" + strings.Join(strings.Split(token, ""), "\x00") + "\x00",
	} {
		g := Globals{TokenFile: filepath.Join(t.TempDir(), "token")}
		if err := os.WriteFile(g.TokenFile, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := g.Mask("bad " + token); got != "bad ***" {
			t.Errorf("%s: %s", form, got)
		}
	}
}
