package pages

import "golang.org/x/sys/unix"

const sysMincore, sysMadvise = unix.SYS_MINCORE, unix.SYS_MADVISE
