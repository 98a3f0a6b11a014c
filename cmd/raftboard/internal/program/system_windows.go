package program

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"
)

// Find returns the path of a command's program. It fails if the program cannot start with these arguments.
func Find(argv ...string) (path string, err error) {
	if path, err = lookPath(argv[0]); err == nil {
		_, _, err = commandLine(path, argv)
	}
	return path, err
}

// Target returns the file that receives the arguments of a program that was found.
func Target(path string) string {
	if isBatchFile(path) {
		if direct := behindShim(path, headOf(path)); direct != nil {
			return direct[0]
		}
	}
	return path
}

func prepare(cmd *exec.Cmd) error {
	path, err := lookPath(cmd.Args[0])
	if err != nil {
		return err
	}
	// PYTHONUTF8 makes Python use UTF-8 in open(), and also for the standard streams unless PYTHONIOENCODING is set.
	// If the user has set PYTHONUTF8, in any letter case, that value comes later in the list and wins.
	cmd.Env = append([]string{"PYTHONUTF8=1"}, cmd.Environ()...)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.Path, cmd.SysProcAttr.CmdLine, err = commandLine(path, cmd.Args)
	return err
}

// lookPath searches only PATH for a bare name, as on Linux. Windows would look in the working directory first, where a job could leave a
// file that replaces the program.
func lookPath(name string) (string, error) {
	path, err := exec.LookPath(name)
	if errors.Is(err, exec.ErrDot) {
		err = &exec.Error{Name: name, Err: exec.ErrNotFound}
		for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
			if other, missing := exec.LookPath(filepath.Join(dir, name)); missing == nil && filepath.IsAbs(dir) {
				path, err = other, nil
				break
			}
		}
	}
	if err != nil {
		return "", err
	}
	return filepath.Abs(path) // it also drops the final dots and spaces that would hide a batch file
}

// commandLine returns what CreateProcess needs to start the program at a path.
func commandLine(path string, argv []string) (executable, line string, err error) {
	switch {
	case strings.EqualFold(filepath.Base(path), "cmd.exe"):
		line, err = shellLine(path, argv[1:])
		return path, line, err
	case hasExtension(path, ".exe", ".com"):
		return path, windows.ComposeCommandLine(argv), nil
	}
	head := headOf(path)
	if !isBatchFile(path) {
		if !strings.HasPrefix(head, "MZ") { // every executable file begins so
			return "", "", fmt.Errorf("%s is not a program that Windows can start by itself", argv[0])
		}
		return path, windows.ComposeCommandLine(argv), nil
	}
	if direct := behindShim(path, head); direct != nil {
		return direct[0], windows.ComposeCommandLine(slices.Concat(direct, argv[1:])), nil
	}
	system, err := windows.GetSystemDirectory()
	if err != nil {
		return "", "", err
	}
	line, err = batchLine(path, head, argv[1:])
	return filepath.Join(system, "cmd.exe"), line, err
}

func isBatchFile(path string) bool { return hasExtension(path, ".bat", ".cmd") }

func hasExtension(path string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(path)))
}

// headOf returns the start of a file, or "" if it cannot be read. Such a file will fail to start, with a better message.
func headOf(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	head, _ := io.ReadAll(io.LimitReader(file, 1<<20))
	return string(head)
}
