package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
)

// runDirEnv names a directory in which servers leave their addresses for healthcheck. The images set it, because their health
// check cannot know a proxy's free port, or a port that the container's command has changed.
const runDirEnv = "WHEELMQ_RUN_DIR"

// inContainer reports whether this process runs in one of WheelMQ's images. Another container, such as that of a CI job, may
// also run the clients, which need the advertised port there.
func inContainer() bool { return os.Getenv(runDirEnv) != "" }

// runFilePrefix returns the start of the paths of this container's files, or "". The containers of a pod share /dev/shm, but not
// their PID namespace. The kernel reuses a namespace's number, so the start time of its first process is added.
func runFilePrefix() string {
	dir := os.Getenv(runDirEnv)
	if dir == "" {
		return ""
	}
	namespace, _ := os.Readlink("/proc/self/ns/pid") // other systems have only one
	stat, _ := os.ReadFile("/proc/1/stat")
	return filepath.Join(dir, "wheelmq-"+strings.Trim(namespace, "pid:[]")+"-"+startTime(string(stat))+"-")
}

// startTime returns that field of /proc/PID/stat, or "". The command's name before it may contain blanks and parentheses.
func startTime(stat string) string {
	const afterName = 19
	if fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]); len(fields) > afterName {
		return fields[afterName]
	}
	return ""
}

// leaveAddresses writes a server's file, and returns a function to call after a clean stop. The name stands for the role, so that
// a restarted server replaces the file of a failed one. A server on the default HTTP port keeps its file, because a container
// whose broker was stopped is unhealthy even if its name server runs.
func leaveAddresses(log logrus.FieldLogger, role string, n readyNotice) (stopped func()) {
	prefix := runFilePrefix()
	if prefix == "" {
		return func() {}
	}
	file := superviseFlags{readyFile: prefix + role + ".json"}
	if err := file.announce(n); err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.WithError(err).Warn("cannot write to $" + runDirEnv + ": healthcheck will use the default HTTP port")
	}
	return func() {
		if strings.HasSuffix(n.HTTP, ":"+defaultOf("httpPort")) {
			return
		}
		if err := file.clear(); err != nil {
			log.WithError(err).Warn("cannot clean up $" + runDirEnv)
		}
	}
}

// announcedHTTPAddrs returns the HTTP addresses of the servers in this container.
func announcedHTTPAddrs() (addrs []string, err error) {
	prefix := runFilePrefix()
	if prefix == "" {
		return nil, nil
	}
	entries, _ := os.ReadDir(filepath.Dir(prefix)) // no server has written to a directory that cannot be read
	for _, entry := range entries {
		name := filepath.Join(filepath.Dir(prefix), entry.Name())
		if !strings.HasPrefix(name, prefix) || !strings.HasSuffix(name, ".json") {
			continue
		}
		var n readyNotice
		content, err := os.ReadFile(name)
		if err == nil {
			err = json.Unmarshal(content, &n)
		}
		if err != nil {
			return nil, fmt.Errorf("healthcheck: %s: %w", name, err)
		}
		addrs = append(addrs, n.HTTP)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), nil
}
