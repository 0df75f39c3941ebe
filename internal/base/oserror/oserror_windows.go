package oserror

import (
	"errors"
	"slices"
	"syscall"

	"golang.org/x/sys/windows"
)

var equivalents = map[syscall.Errno][]error{
	syscall.EADDRINUSE:   {windows.WSAEADDRINUSE},
	syscall.ECONNREFUSED: {windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED},
	syscall.ECONNRESET:   {windows.WSAECONNRESET, windows.ERROR_NETNAME_DELETED},
	syscall.EDQUOT:       {windows.ERROR_DISK_QUOTA_EXCEEDED},
	syscall.EFBIG:        {windows.ERROR_FILE_TOO_LARGE},
	syscall.EMFILE:       {windows.WSAEMFILE, windows.ERROR_TOO_MANY_OPEN_FILES},
	syscall.ENOSPC:       {windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL},
	syscall.EPIPE:        {windows.WSAECONNABORTED, windows.ERROR_BROKEN_PIPE},
	syscall.EXDEV:        {windows.ERROR_NOT_SAME_DEVICE},
}

func isEquivalent(err error, posix syscall.Errno) bool {
	return slices.ContainsFunc(equivalents[posix], func(native error) bool { return errors.Is(err, native) })
}
