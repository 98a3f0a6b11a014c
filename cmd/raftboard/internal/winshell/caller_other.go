//go:build !windows

package winshell

func commandLine() string { return "" }

// ConsoleIsUTF8 tells whether the output of a Windows console is in UTF-8.
func ConsoleIsUTF8() bool { return false }

func caller() shell { return "" }
