//go:build !linux

package netns

import (
	"os"
	"syscall"
)

// Needs refuses these systems. The package compiles there so that the command faults can run its other driver.

func onFirstThread() bool                           { return false }
func enterNamespace(*os.File) error                 { return errNeedsLinux }
func groupThatDiesWithThread() *syscall.SysProcAttr { return nil }
func shutDownFileSystem(int) error                  { return errNeedsLinux }
func freezeFileSystem(int) error                    { return errNeedsLinux }
func thawFileSystem(int) error                      { return errNeedsLinux }
func unmountNow(string) error                       { return errNeedsLinux }
func unmountLazily(string) error                    { return errNeedsLinux }
func allocate(*os.File, int64, int64) error         { return errNeedsLinux }
func killProcess(int) error                         { return errNeedsLinux }
