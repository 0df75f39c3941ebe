//go:build unix && !linux

package peer

import "syscall"

func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// Freeze suspends a child process.
func Freeze(pid int) error { return syscall.Kill(pid, syscall.SIGSTOP) }
