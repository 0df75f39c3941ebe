package peer

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// childAttr puts a server into a process group of its own, so that a Ctrl-C of
// the test does not race the clean stop, and lets the kernel end it when the
// test binary is gone: a test that times out must not leave a JVM behind.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// Freeze suspends a child process and waits until all its threads have stopped. On a busy machine they go on for
// milliseconds after the signal.
func Freeze(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		err := unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
