//go:build unix

package program

import (
	"os/exec"
	"strings"
)

// Find returns the path of a command's program. It fails if the program cannot start with these arguments.
func Find(argv ...string) (path string, err error) { return exec.LookPath(argv[0]) }

// Target returns the file that receives the arguments of a program that was found.
func Target(path string) string { return path }

func prepare(cmd *exec.Cmd) (err error) {
	cmd.Path = cmd.Args[0]
	if !strings.Contains(cmd.Path, "/") {
		cmd.Path, err = exec.LookPath(cmd.Path)
	}
	return err
}

// console has nothing to do, because a terminal does not decide how programs encode their text.
type console struct{}

func currentConsole() console { return console{} }
func (console) useUTF8()      {}
func (console) restore()      {}
