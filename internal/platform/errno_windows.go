package platform

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// otherNumbers lists what Windows returns in the place of an error of Unix.
func otherNumbers(errno syscall.Errno) []syscall.Errno {
	return map[syscall.Errno][]syscall.Errno{
		syscall.EADDRINUSE:    {windows.WSAEADDRINUSE},
		syscall.EADDRNOTAVAIL: {windows.WSAEADDRNOTAVAIL},
		syscall.EBADF:         {windows.WSAENOTSOCK, windows.ERROR_INVALID_HANDLE},
		syscall.ECONNREFUSED:  {windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED},
		syscall.ECONNRESET:    {windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED},
		syscall.EDQUOT:        {windows.ERROR_DISK_QUOTA_EXCEEDED},
		syscall.EINVAL:        {windows.WSAEINVAL},
		syscall.ENETUNREACH:   {windows.WSAENETUNREACH, windows.ERROR_NETWORK_UNREACHABLE},
		syscall.ENOSPC:        {windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL},
		syscall.EPIPE:         {windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA, windows.ERROR_PIPE_NOT_CONNECTED, windows.WSAESHUTDOWN},
	}[errno]
}

// IsInUse tells whether a read, rename or removal may have failed because somebody has a file open. Windows denies
// access if that file is the target of a rename, or lies in the renamed directory.
func IsInUse(err error) bool {
	return IsErrno(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_ACCESS_DENIED, windows.ERROR_DIR_NOT_EMPTY)
}
