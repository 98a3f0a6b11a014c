package agents

import (
	"os"
	"os/exec"
	"path/filepath"
)

const binaryName = "raftboard"

// lastingPath returns a path to this program that survives an upgrade: the one on PATH, or the one that the
// user typed. os.Executable is only the fallback, because it follows links, and package managers link into a
// folder that the next upgrade removes.
func lastingPath() (string, error) {
	binary, err := os.Executable()
	if err != nil {
		return "", err
	}
	self, err := os.Stat(binary)
	if err != nil {
		return "", err
	}
	for _, name := range []string{binaryName, os.Args[0]} {
		if path, err := exec.LookPath(name); err == nil {
			if found, err := os.Stat(path); err == nil && os.SameFile(found, self) {
				return filepath.Abs(path)
			}
		}
	}
	return binary, nil
}
