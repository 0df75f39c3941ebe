package region

import (
	"os"

	"golang.org/x/sys/unix"
)

// testDiskEnv names a directory whose file system counts as at most half full. The Makefile sets the variable, because other
// programs fill the disk that tests share, and retention would delete the tests' messages. A disk that a test mounts is measured.
const testDiskEnv = "WHEELMQ_TEST_DISK"

// onTestDisk reports whether dir is on the file system that testDiskEnv names.
func onTestDisk(dir string) bool {
	named := os.Getenv(testDiskEnv)
	var ours, shared unix.Stat_t
	return named != "" && unix.Stat(dir, &ours) == nil && unix.Stat(named, &shared) == nil && ours.Dev == shared.Dev
}
