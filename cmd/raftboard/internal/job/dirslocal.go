package job

import (
	"os"
	"path/filepath"
	"strings"
)

// IsLocal tells whether the worker that made the directory runs on this machine as this user. A container that mounts
// $RAFTBOARD_IN sees a directory of the same name, but does not share it.
func (d StepDir) IsLocal() bool {
	_, err := os.Stat(string(d))
	return err == nil && strings.HasPrefix(filepath.Base(string(d)), dirsPrefix())
}
