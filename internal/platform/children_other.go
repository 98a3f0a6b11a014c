//go:build !linux

package platform

// AdoptsOrphans is false, because only a Linux container makes this program the first process.
func AdoptsOrphans() bool { return false }

// EndedChild is needed only where AdoptsOrphans is true.
func EndedChild() int { return 0 }

// Reap is needed only where AdoptsOrphans is true.
func Reap(int) {}

// onlyZombies is false, because the system reaps orphans at once.
func (*Group) onlyZombies() bool { return false }
