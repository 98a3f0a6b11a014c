//go:build !linux

package netns

import (
	"os"
	"syscall"
)

// This driver works only on Linux, and the function Needs says so on other systems. These stubs let the package compile
// there, so that the program jepsen/cmd/faults can still run its other driver, the simulation.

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
