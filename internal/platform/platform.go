package platform

import (
	"errors"
	"runtime"
)

// ErrLocked says that another process holds a file's lock.
var ErrLocked = errors.New("another process has locked the file")

// SyncsDirectories tells whether SyncDir has an effect. Windows documents no way to sync a directory, so a new or
// renamed file may be gone after a power loss.
const SyncsDirectories = runtime.GOOS != "windows"
