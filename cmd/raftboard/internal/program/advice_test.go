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
		{"job.bat", "./job.bat,x", "./job.bat,x"},
		{"job.py", "python3,job.py,x", "python,job.py,x"},
		{"./job.py", "python3,./job.py,x", "python,./job.py,x"},
		{"job.ps1", "pwsh,-NoProfile,-File,job.ps1,x", "powershell,-NoProfile,-File,job.ps1,x"},
		{"python3", "", "python,x"},
		{"echo", "", "cmd,/c,echo,x"},
		{"a | b", "sh,-c,a | b x", "cmd,/c,a | b x"},
		{"missing.py", "", ""},
	} {
		want, otherShell := c.unix, "cmd /c"
		if onWindows {
			want, otherShell = c.windows, "sh -c"
		}
		_, err := Find(c.name, "x")
		advice := Advise([]string{c.name, "x"}, err)
		if err == nil || strings.Join(advice.Argv, ",") != want || strings.Contains(advice.Text, otherShell) {
			t.Errorf("%s: %v; %v; want %s", c.name, err, advice, want)
		}
	}
}
