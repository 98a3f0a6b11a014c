//go:build !linux && !darwin

package platform

import "errors"

// Memory fails, because only Linux and macOS are asked how much memory a process may use.
func Memory() (uint64, error) { return 0, errors.ErrUnsupported }
