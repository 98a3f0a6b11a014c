package backups

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCompressedAndPlainBackupsShareOneRetentionAndOneCheck(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		want := func(names ...string) {
			t.Helper()
			if got := m.names(); !slices.Equal(got, names) {
				t.Fatalf("the directory holds %v, want %v", got, names)
			}
		}
		m.restart()
		pass(every)
		m.compress = true
		m.restart()
		pass(2 * every)
		newest := nameOf("01T1800") + ".zst"
		want(nameOf("01T0600"), nameOf("01T1200")+".zst", newest)

		content, err := os.ReadFile(filepath.Join(m.dir, newest))
		if !strings.HasPrefix(string(content), "\x28\xb5\x2f\xfd") {
			t.Fatalf("it is no zstd file: %q, %v", content, err)
		}
		check(t, os.Truncate(filepath.Join(m.dir, newest), int64(len(content)-1)))
		m.compress = false
		m.restart()
		pass(2 * every)
		want(nameOf("01T1800"), newest+".damaged", nameOf("02T0000"), nameOf("02T0600"))
	})
}
