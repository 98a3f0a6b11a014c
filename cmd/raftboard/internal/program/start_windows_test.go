package program

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// TestMain makes the test binary a program that prints its arguments.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "print" {
		_ = json.NewEncoder(os.Stdout).Encode(os.Args[2:])
		return
	}
	m.Run()
}

func self(t *testing.T) string {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func write(t *testing.T, path, text string) string {
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func outputOf(t *testing.T, input string, argv ...string) string {
	t.Helper()
	starter := NewStarter()
	defer starter.Close()
	var out strings.Builder
	cmd := Command(argv...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, t.Output()
	if err := starter.Run(t.Context(), cmd); err != nil {
		t.Fatalf("%.40q: %v", argv, err)
	}
	return string(Text([]byte(out.String())))
}

func arrive(t *testing.T, command []string, args ...string) {
	t.Helper()
	var got []string
	out := outputOf(t, "", slices.Concat(command, args)...)
	if err := json.Unmarshal([]byte(out), &got); err != nil || !slices.Equal(got, args) {
		t.Errorf("%.40q arrived as %.400s", args, out)
	}
}

// constant: arguments that cmd would change in spite of quotes.
var unfit = []string{"%OS%", "90%", `{"a":"b&c"}`, "a\nb", "a\rb", `C:\my dir\`, strings.Repeat("x", 8192)}

func TestABatchFilePassesItsArgumentsOnAsTyped(t *testing.T) {
	tool := write(t, filepath.Join(t.TempDir(), "my tool (x86).CMD"), `@"`+self(t)+`" print %*`+"\r\n")
	for _, path := range []string{tool, strings.TrimSuffix(tool, ".CMD"), filepath.ToSlash(tool), tool + ". "} {
		arrive(t, []string{path}, "R&D", "x->y", "a|b", "<c", "", "two words", "a^b", "!OS!", "(a)", "a,b;c=d", `C:\dir\`, "it's", "café 田中")
	}
}

func TestWhatABatchFileWouldChangeIsRefused(t *testing.T) {
	tool := write(t, filepath.Join(t.TempDir(), "tool.bat"), "@setlocal EnableDelayedExpansion\r\n")
	for _, arg := range append([]string{"hello!"}, unfit...) {
		_, notFound := Find(tool, arg)
		notRun := Starter{}.Run(t.Context(), Command(tool, arg))
		if !errors.Is(notFound, errBatch) || !errors.Is(notRun, errBatch) {
			t.Errorf("%.20q: Find says %v, and Run says %v", arg, notFound, notRun)
		}
	}
}

func TestACommandThatNpmInstalledGetsEveryArgument(t *testing.T) {
	needs.Programs(t, "node")
	node, _ := Find("node")
	shimWriter := filepath.Join(filepath.Dir(node), `node_modules\npm\node_modules\cmd-shim`)
	needs.File(t, shimWriter)
	t.Chdir(t.TempDir())
	binary, err := os.ReadFile(self(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{
		write(t, "cli.js", "#!/usr/bin/env -S node --no-warnings\nconsole.log(JSON.stringify(process.argv.slice(3)))"),
		write(t, "cli.exe", string(binary)),
	} {
		outputOf(t, "", "node", "-e", "require(process.argv[1])(process.argv[2], 'agent')", shimWriter, file)
		arrive(t, []string{"./agent", "print"}, append([]string{"R&D", "", "^!"}, unfit...)...)
		edited := write(t, "edited.cmd", "@SET MODEL=small\r\n"+headOf("agent.cmd"))
		if Target(edited) != edited {
			t.Error("a line that the user added to npm's file would not run")
		}
	}
}

func TestALineForCmdKeepsItsQuotes(t *testing.T) {
	if got := outputOf(t, "", Shell(`"`+self(t)+`" print "a b"`)...); got != `["a b"]`+"\n" {
		t.Errorf("it printed %q", got)
	}
}

func TestABatchFileDoesNotEchoItsCommands(t *testing.T) {
	if got := outputOf(t, "", write(t, filepath.Join(t.TempDir(), "job.bat"), "echo hi\r\n")); got != "hi\n" {
		t.Errorf("it printed %q", got)
	}
}

func TestSeveralWordsForCmdStayArguments(t *testing.T) {
	if got := outputOf(t, "", "cmd", "/c", self(t), "print", "a|b", "c d", "x^y", "2>nul"); got != `["a|b","c d","x^y"]`+"\n" {
		t.Errorf("it printed %q", got)
	}
	if _, err := Find("cmd", "/c", "echo", `5"`, "R&D"); err == nil {
		t.Error("cmd would run D")
	}
	if _, err := Find("cmd", "/c", "echo", ">50"); err == nil {
		t.Error("nobody can tell whether 50 is a file")
	}
}

func TestAFileInThisFolderDoesNotReplaceAProgramOnPath(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "cmd.bat", "@echo replaced\r\n")
	if got := outputOf(t, "", Shell("echo real")...); got != "real\n" {
		t.Errorf("it printed %q", got)
	}
}

func TestPythonReadsAndWritesTheSameTextAsOnLinux(t *testing.T) {
	needs.Programs(t, "python")
	needs.That(t, Starter{}.Run(t.Context(), Command("python", "--version")) == nil, "Python, and not the link to the Microsoft Store")
	t.Setenv("PYTHONIOENCODING", "")
	file := write(t, filepath.Join(t.TempDir(), "name"), "田中")
	const script = `import sys; print(input().upper(), len(open(sys.argv[1]).read()), 'it’s', 'a\r\nb', sep='\n')`
	if got := outputOf(t, "café\n", "python", "-c", script, file); got != "CAFÉ\n2\nit’s\na\r\nb\n" {
		t.Errorf("it printed %q", got)
	}
	t.Setenv("PYTHONIOENCODING", "latin-1")
	if got := outputOf(t, "", "python", "-c", "print('é')"); got != "\xe9\n" {
		t.Errorf("with the user's encoding it printed %q", got)
	}
	t.Setenv("pythonutf8", "0")
	if got := outputOf(t, "", "python", "-c", "import sys; print(sys.flags.utf8_mode)"); got != "0\n" {
		t.Errorf("with the user's mode it printed %q", got)
	}
}

func TestLineEndsThatAreDataStay(t *testing.T) {
	for output, want := range map[string]string{"": "", "a\r": "a\r", "a\r\nb": "a\nb", "a\nb\r\n": "a\nb\n", "a\r\nb\n": "a\r\nb\n"} {
		if got := string(Text([]byte(output))); got != want {
			t.Errorf("%q becomes %q, want %q", output, got, want)
		}
	}
}

func TestExitCodesAreThoseOfLinux(t *testing.T) {
	for code, want := range map[string]int{"3": 3, "256": 256, "-1": 255, "9009": 127, "-1073741819": 139} {
		cmd := Command(Shell("exit " + code)...)
		err := Starter{}.Run(t.Context(), cmd)
		if status, killed := Status(cmd.ProcessState); status != want || killed != (want == 139) {
			t.Errorf("%v gives %d, killed %v; want %d", err, status, killed, want)
		}
	}
}

func TestTheConsoleUsesUTF8UntilTheStarterIsClosed(t *testing.T) {
	before := currentConsole()
	needs.That(t, before != console{}, "a console")
	if got := outputOf(t, "", Shell("chcp")...); !strings.Contains(got, "65001") || currentConsole() != before {
		t.Errorf("chcp printed %q, and the code pages went from %v to %v", got, before, currentConsole())
	}
}
