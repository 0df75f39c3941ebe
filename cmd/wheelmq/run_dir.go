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

// runFilePrefix returns the start of the paths of this container's files, or "". The containers of a pod share /dev/shm, but not
// their PID namespace.
func runFilePrefix() string {
	dir := os.Getenv(runDirEnv)
	if dir == "" {
		return ""
	}
	namespace, _ := os.Readlink("/proc/self/ns/pid") // other systems have only one
	return filepath.Join(dir, "wheelmq-"+strings.Trim(namespace, "pid:[]")+"-")
}

// leaveAddresses writes a server's file, and returns a function that removes it. The name stands for the role, so that a
// restarted server replaces the file of a killed one.
func leaveAddresses(log logrus.FieldLogger, role string, n readyNotice) (remove func()) {
	prefix := runFilePrefix()
	if prefix == "" {
		return func() {}
	}
	file := superviseFlags{readyFile: prefix + role + ".json"}
	if err := file.announce(n); err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.WithError(err).Warn("cannot write to $" + runDirEnv + ": healthcheck will use the default HTTP port")
	}
	return func() {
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
