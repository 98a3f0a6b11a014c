//go:build !windows

package needs

func underWine() bool { return false }
