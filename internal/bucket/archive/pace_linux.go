package archive

import "golang.org/x/sys/unix"

// yieldCPU lets an event loop run that the kernel has queued behind this thread. runtime.Gosched would keep the CPU.
func yieldCPU() { _, _, _ = unix.Syscall(unix.SYS_SCHED_YIELD, 0, 0, 0) } // the call never fails
