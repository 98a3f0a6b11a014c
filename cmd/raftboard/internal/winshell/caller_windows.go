package winshell

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

func commandLine() string { return windows.UTF16PtrToString(windows.GetCommandLine()) }

// ConsoleIsUTF8 tells whether the output of a Windows console is in UTF-8.
func ConsoleIsUTF8() bool {
	const utf8 = 65001
	page, _ := windows.GetConsoleOutputCP() // 0 without a console
	return page == utf8
}

// caller names the program that started this one. It returns "" if that program has ended or belongs to another user. Such a parent
// cannot be a shell that waits for this command.
func caller() shell {
	parent, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(os.Getppid()))
	if err != nil {
		return ""
	}
	defer func() { _ = windows.CloseHandle(parent) }()
	size := uint32(windows.MAX_LONG_PATH)
	path := make([]uint16, size)
	if windows.QueryFullProcessImageName(parent, 0, &path[0], &size) != nil {
		return ""
	}
	return shell(strings.ToLower(filepath.Base(windows.UTF16ToString(path))))
}
