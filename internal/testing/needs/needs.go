package needs

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// Linux skips the test on other systems.
func Linux(t testing.TB, reason string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: " + reason)
	}
}

// Unix skips the test on Windows.
func Unix(t testing.TB, reason string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: " + reason)
	}
}

// RealWindows skips the test under Wine, and nowhere else.
func RealWindows(t testing.TB, reason string) {
	t.Helper()
	if UnderWine() {
		t.Skip("cannot run under Wine: " + reason)
	}
}

// Programs skips the test unless all of the programs are on PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("needs the program %s: %v", name, err)
		}
	}
}

// That skips the test unless found is true. The test has done the looking itself, and what names the missing thing, such as "a
// console".
func That(t testing.TB, found bool, what string) {
	t.Helper()
	if !found {
		t.Skip("needs " + what)
	}
}

// File skips the test unless a file, folder or device exists.
func File(t testing.TB, path string) {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		t.Skipf("needs %s: %v", path, err)
	}
}

// Symlinks skips the test where Windows refuses symbolic links, which take Developer Mode or an administrator.
func Symlinks(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "windows" {
		return
	}
	link := filepath.Join(t.TempDir(), "link")
	err := os.Symlink("target", link)
	if err == nil {
		_, err = os.Readlink(link) // Wine reports success and creates nothing
	}
	if err != nil {
		t.Skipf("needs symbolic links: %v", err)
	}
}
