//go:build !linux

package server

func largePages() uintptr { return 0 }

func prefault(uintptr, func() bool) {}

func LateTimers() {}
