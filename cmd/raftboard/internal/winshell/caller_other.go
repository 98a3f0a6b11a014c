//go:build !windows

package winshell

func commandLine() string { return "" }

func caller() shell { return "" }
