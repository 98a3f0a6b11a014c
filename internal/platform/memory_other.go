//go:build !linux && !darwin && !windows

package platform

import "errors"

// Memory fails, because only Linux, macOS and Windows are asked how much memory a process may use.
func Memory() (uint64, error) { return 0, errors.ErrUnsupported }
