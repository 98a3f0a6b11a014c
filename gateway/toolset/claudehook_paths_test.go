package toolset

import "testing"

func TestTheTopOfAWindowsTreeIsFoundInAnyLetterCase(t *testing.T) {
	for _, c := range []struct{ top, dir, file, want string }{
		{`C:\Users\Ann\repo`, `c:\users\ann\repo\src`, `c:\users\ann\repo\src\A.go`, "src/A.go"},
		{"", `C:\repo`, `c:\repo\a.go`, "a.go"},
		{"/repo", "/repo", "/Repo/a.go", "/Repo/a.go"},
	} {
		if got := (HookEvent{Top: c.top, dir: c.dir, file: c.file}).pathFromTop(); got != c.want {
			t.Errorf("%s is %s, want %s", c.file, got, c.want)
		}
	}
}
