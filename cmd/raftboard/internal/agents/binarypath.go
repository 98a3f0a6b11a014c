package agents

import (
	"os"
	"os/exec"
	"path/filepath"
)

const binaryName = "raftboard"

// lastingPath names this program as PATH or its user does. os.Executable follows links, and package managers link
// into a folder that the next upgrade removes.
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
