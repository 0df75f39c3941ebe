package main

import "syscall"

// Windows cannot send signals, so the tests that need them only compile there. test/windows covers the commands.
const sigStop, sigCont syscall.Signal = -1, -2
