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
		m.restart()
		pass(2 * every)
		want(newest, newest+".damaged", nameOf("02T0000")+".zst", nameOf("02T0600")+".zst")
	})
}

func TestANodeThatDoesNotCompressLeavesCompressedFilesAlone(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.compress = true
		m.restart()
		whole, unfinished, gzipped := nameOf("01T0000")+".zst", nameOf("01T0001")+".zst", nameOf("01T0002")+".gz"
		for _, name := range []string{unfinished, gzipped} {
			check(t, os.WriteFile(filepath.Join(m.dir, name), make([]byte, 8<<10), 0o600))
		}
		if bytes, _ := (&Schedule{Dir: m.dir, BesideData: true}).OnDataVolume(m.name, m.cluster); bytes != 0 {
			t.Errorf("it counts on %d bytes that it will never free", bytes)
		}
		m.compress = false
		m.restart()
		pass(4 * every)
		want := []string{whole, unfinished, gzipped, nameOf("01T1200"), nameOf("01T1800"), nameOf("02T0000")}
		if got := m.names(); !slices.Equal(got, want) {
			t.Errorf("the directory holds %v, want %v", got, want)
		}
	})
}
