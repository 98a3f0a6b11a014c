// Package needs skips a test on a machine that lacks what the test needs, and says what that is.
// Unlike a build constraint, it leaves the test in the output of go test -v.
package needs
