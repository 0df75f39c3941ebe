package memory

import (
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestMachineBytes_CountsUsedMemoryToo(t *testing.T) {
	var info unix.Sysinfo_t
	assert.NoError(t, unix.Sysinfo(&info))
	assert.Equal(t, machineBytes(), int64(info.Totalram)*int64(info.Unit))
}

func TestCgroupLimit(t *testing.T) {
	const (
		mounts, own = "proc/self/mountinfo", "proc/self/cgroup"
		version2    = "46 36 0:42 / /sys/fs/cgroup rw,relatime shared:9 - cgroup2 cgroup2 rw\n"
	)
	for name, tc := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no cgroups": {nil, 0},
		"version 2 in a container": {map[string]string{
			mounts: version2, own: "0::/\n", "sys/fs/cgroup/memory.max": "1000\n", "sys/fs/cgroup/memory.high": "max\n",
		}, 1000},
		"version 2 with a lower parent": {map[string]string{
			mounts: version2, own: "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "3000\n", "sys/fs/cgroup/a/memory.high": "2000\n",
		}, 2000},
		"version 2 without a limit": {map[string]string{
			mounts: version2, own: "0::/a\n", "sys/fs/cgroup/a/memory.max": "max\n",
		}, 0},
		"version 1 in a container": {map[string]string{
			mounts: "40 36 0:36 /docker/1f /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n",
			own:    "5:cpu:/other\n4:memory:/docker/1f/a\n", "sys/fs/cgroup/memory/a/memory.limit_in_bytes": "4000\n",
		}, 4000},
		"version 1 on a host": {map[string]string{
			mounts: "40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n" + version2,
			own:    "4:memory:/a\n0::/\n", "sys/fs/cgroup/memory/a/memory.limit_in_bytes": "5000\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
		}, 5000},
	} {
		root := fstest.MapFS{}
		for file, text := range tc.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		assert.Equal(t, cgroupLimit(root), tc.want, name)
	}
	assert.Equal(t, parseLimit("9223372036854771712\n"), 0, "no limit in version 1")
}

func TestDetectFindsALimit(t *testing.T) {
	got := Detect()
	assert.True(t, got.Bytes > 0 && got.Bytes <= Resident().Bytes && got.Source != "", "got %+v within %+v", got, Resident())
}
