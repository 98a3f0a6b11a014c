//go:build !linux

package server

func largePages() {}

func LateTimers() {}
