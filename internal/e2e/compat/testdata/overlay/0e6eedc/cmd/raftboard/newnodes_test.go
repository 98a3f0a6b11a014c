package main

import (
	"os"
	"slices"
	"syscall"
)

// The released tests start their own binary as a node. This turns each such process into the new
// binary, while the command line and the Go client remain the released ones.
func init() {
	binary := os.Getenv("COMPAT_NEW_BINARY")
	if binary != "" && len(os.Args) > 1 && slices.Contains([]string{"dev", "serve", "demo-node"}, os.Args[1]) {
		panic(syscall.Exec(binary, os.Args, os.Environ()))
	}
}
