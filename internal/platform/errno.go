package platform

import (
	"errors"
	"slices"
	"syscall"
)

// IsErrno tells whether err is one of the given system errors. errors.Is alone is not enough: on Windows, names such as
// syscall.ECONNREFUSED compile, but stand for numbers that no call returns.
func IsErrno(err error, anyOf ...syscall.Errno) bool {
	is := func(errno syscall.Errno) bool { return errors.Is(err, errno) }
	return slices.ContainsFunc(anyOf, func(errno syscall.Errno) bool {
		return is(errno) || slices.ContainsFunc(otherNumbers(errno), is)
	})
}

// IsDiskFull tells whether a write failed for lack of space or quota.
func IsDiskFull(err error) bool { return IsErrno(err, syscall.ENOSPC, syscall.EDQUOT) }
