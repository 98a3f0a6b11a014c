package program

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheAdviceForACommandThatCannotStartFitsTheSystem(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", filepath.Join(t.TempDir(), "empty"))
	for name, mode := range map[string]os.FileMode{"job.bat": 0o700, "job.py": 0o600, "job.ps1": 0o600} {
		if err := os.WriteFile(name, []byte("text"), mode); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ name, unix, windows string }{
		{"job.bat", "needs ./", "needs ./"},
		{"job.py", "put python3 before", "put python before"},
		{"./job.py", "put python3 before", "put python before"},
		{"job.ps1", "pwsh -NoProfile -File", "powershell -NoProfile -File"},
		{"python3", "executable file", "is called python"},
		{"echo", "executable file", "put cmd /c before"},
		{"a | b", "needs sh -c", "needs cmd /c"},
		{"missing.py", "executable file", "executable file"},
	} {
		want, otherShell := c.unix, "cmd /c"
		if onWindows {
			want, otherShell = c.windows, "sh -c"
		}
		_, err := Find(c.name, "x")
		advice := Advise([]string{c.name, "x"}, err)
		if err == nil || !strings.Contains(advice, want) || strings.Contains(advice, otherShell) {
			t.Errorf("%s: %v; %v; want %s", c.name, err, advice, want)
		}
	}
}
