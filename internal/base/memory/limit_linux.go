package memory

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// machineBytes returns the machine's memory, or 0 if it is unknown.
func machineBytes() int64 {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		kernel.Sysinfo.Note(err)
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}

// cgroupBytes reads a dozen files, and every start of a broker asks several times.
var cgroupBytes = sync.OnceValue(func() int64 { return cgroupLimit(os.DirFS("/")) })
