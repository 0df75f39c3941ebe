package memory

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupLimit returns the lowest memory limit of the process's cgroup and its visible ancestors, or 0 for none.
func cgroupLimit(root fs.FS) int64 {
	var lowest Limit
	for mount := range strings.Lines(readText(root, "proc/self/mountinfo")) {
		// A line is: id parent device root directory options [tags] - type source options
		before, after, _ := strings.Cut(mount, " - ")
		place, kind := strings.Fields(before), strings.Fields(after)
		if len(place) < 5 || len(kind) < 3 {
			continue
		}
		var own string
		var files []string
		switch {
		case kind[0] == "cgroup2":
			own, files = ownCgroup(root, ""), []string{"memory.max", "memory.high"}
		case kind[0] == "cgroup" && slices.Contains(strings.Split(kind[2], ","), "memory"):
			own, files = ownCgroup(root, "memory"), []string{"memory.limit_in_bytes"}
		default:
			continue
		}
		// A container's mount begins at its own cgroup.
		below := path.Join("/", strings.TrimPrefix(own, place[3]))
		for {
			for _, file := range files {
				text := readText(root, path.Join(".", place[4], below, file))
				lowest = lowest.lower(Limit{Bytes: parseLimit(text)})
			}
			if below == "/" {
				break
			}
			below = path.Dir(below)
		}
	}
	return lowest.Bytes
}

// ownCgroup returns the path of the process in the hierarchy of a controller. Version 2 names no controller.
func ownCgroup(root fs.FS, controller string) string {
	for line := range strings.Lines(readText(root, "proc/self/cgroup")) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) == 3 && slices.Contains(strings.Split(fields[1], ","), controller) {
			return fields[2]
		}
	}
	return "/"
}

// parseLimit returns 0 for no limit, which version 2 writes as "max" and version 1 as a huge number.
func parseLimit(text string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n >= 1<<62 {
		return 0
	}
	return n
}

// readText takes a file that cannot be read for an empty one: not every level has every file.
func readText(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}
