//go:build !windows

package needs

// UnderWine tells whether Wine stands in for Windows.
func UnderWine() bool { return false }
