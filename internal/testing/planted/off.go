//go:build !faults

package planted

import "time"

// This file is the release build, in which nothing can be planted. on.go and clock.go have the real
// functions.

// On tells that this build can have planted bugs.
const On = false

// Bug tells whether the process has this planted bug.
func Bug(string) bool { return false }

// Point is a place where a process may be made to die or to sleep.
func Point(string) {}

// Error returns the error that a test has planted here, such as EIO, io.ErrShortWrite or ErrHit, or nil.
func Error(string) error { return nil }

// Wall and Mono add the planted fault to a node's clocks. This build leaves the clocks as they are.
func Wall(real func() time.Time) func() time.Time         { return real }
func Mono(real func() time.Duration) func() time.Duration { return real }

// WallMs reads the wall clock for a planted bug in code which must not depend on a clock. This build returns 0.
func WallMs() int64 { return 0 }

// Jumbled returns a list in the random order of a map. This build leaves it as it is.
func Jumbled[T any](list []T) []T { return list }

// Note and Noted attach a value to an object of the product, for a bug that needs state of its own.
func Note(any, any) {}
func Noted(any) any { return nil }
