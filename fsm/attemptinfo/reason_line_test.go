package attemptinfo

import (
	"os"
	"strings"
	"testing"
)

const lead = "the command ended with 1: "

// folded words an output as raftboard work does.
func folded(output string) string {
	var lines []string
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lead + JoinReason(lines)
}

func wantLine(t *testing.T, output, want string) {
	t.Helper()
	for _, output := range []string{output, output + "\ncleaning up\n"} {
		if got := ReasonLine(output); got != want {
			t.Errorf("%q became %q, want %q", output, got, want)
		}
		if got := ReasonLine(folded(output)); got != lead+want {
			t.Errorf("%q became %q, want %q", folded(output), got, lead+want)
		}
	}
}

// The files are what these programs printed, with other paths.
func TestTheLineOfARealFailureIsItsError(t *testing.T) {
	for name, want := range map[string]string{
		"curl":        "curl: (37) Couldn't open file /srv/job/none",
		"go":          "panic: assignment to entry in nil map",
		"java":        `Caused by: java.lang.NumberFormatException: For input string: "x7"`,
		"node_cause":  "[cause]: RangeError: part 7 is too large",
		"node_enoent": "Error: ENOENT: no such file or directory, open 'in.json'",
		"node_string": "the model is overloaded",
		"node_throw":  "TypeError: the reply has no score",
		"npm_missing": `npm error Missing script: "build"`,
		"python":      "ReadTimeout: the server sent nothing",
		"rust":        "thread 'main' (31061) panicked at m.rs:1:87: index out of bounds: the len is 0 but the index is 1",
	} {
		output, err := os.ReadFile("testdata/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		wantLine(t, string(output), want)
	}
}

func TestTheErrorOutweighsWhatIsPrintedAroundIt(t *testing.T) {
	for _, c := range []struct{ before, want, after string }{
		{"row 17", "the model is overloaded", "removing /tmp/a\ndone"},
		{"", "cat: in.png: No such file or directory", "see the manual"},
		{"", "HTTP 503", "3 rows, 0 errors"},
		{"ConnectionError: reset", "fatal: the branch is gone", "cannot remove /tmp/a"},
		{"", "10:00:01 ERROR the quota is used up", "10:00:02 INFO bye\n10:00:02 WARN could not flush"},
		{"", "main.c:3:1: error: expected ';'", "make: *** [Makefile:2: all] Error 1"},
		{"", "fatal: not a git repository", "subprocess.CalledProcessError: Command 'git' returned non-zero exit status 128."},
		{"row 17", "Error: Command failed: convert", ""},
		{"", "TypeError: x is null", "npm error Lifecycle script `build` failed with error:\nnpm error code 1\nnpm error command failed"},
		{"npm error code E404", "npm error 404 Not Found - GET /left-pad", "npm error 404 Note that you can also install from a folder"},
		{"", "ERROR: quota exceeded, not retrying", ""},
		{"", "fatal: gave up after retrying 5 times", ""},
		{"", "quota exceeded, not retrying", ""},
		{"", "ERROR: HTTP 503, retrying", ""},
		{"ERROR: HTTP 503, retrying", "the model is overloaded", "HTTP 503, retrying in 2 s"},
		{"", "error: this warning is fatal here", "job.py:3: UserWarning: error: cannot flush"},
		{"", "TypeError: expected str | None, got int", ""},
		{"row 1 | row 2", "TypeError: expected str | None, got int", "a | b"},
		{"", "הקובץ report לא נמצא", ""},
	} {
		wantLine(t, c.before+"\n"+c.want+"\n"+c.after, c.want)
	}
}

func TestALineKeepsWhatTheWorkerAndTheBoardHaveAdded(t *testing.T) {
	for reason, want := range map[string]string{
		"attempt 3 ended: failed: row 1\nno disk":                       "attempt 3 ended: failed: no disk",
		"attempt 3 ended: failed: " + lead + "no disk | cleaning up":    "attempt 3 ended: failed: " + lead + "no disk",
		lead + "no disk | cleaning up (with the earlier input a/b@1)":   lead + "no disk (with the earlier input a/b@1)",
		lead + "no disk | stdout: row 1 | row 2":                        lead + "no disk",
		lead + "a notice | stdout: Error: no disk | row 2":              lead + "Error: no disk",
		"the attempt exceeded its time limit of 5s: HTTP 503 | waiting": "the attempt exceeded its time limit of 5s: HTTP 503",
		"TypeError: expected int | str":                                 "TypeError: expected int | str",
		"ValueError: time limit of job: expected int | str":             "ValueError: time limit of job: expected int | str",
		lead + "a | b ¦ | stdout: Error: no disk | row 2":               lead + "Error: no disk",
		lead + "1 | 2": lead + "2",
		"":             "",
	} {
		if got := ReasonLine(reason); got != want {
			t.Errorf("%q became %q, want %q", reason, got, want)
		}
	}
}

func BenchmarkTheTemplateOfAThrow(b *testing.B) {
	reason := lead + `/srv/a.js:1 | throw new TypeError("no score") | ^ | TypeError: no score | at ask (/srv/a.js:1:23) | Node.js v26.1.0`
	var t ReasonTemplate
	for b.Loop() {
		t.Fill(reason, "claims/a")
	}
}
