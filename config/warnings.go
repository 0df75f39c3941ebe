package config

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
)

// severity orders warnings, the most important first.
type severity int

const (
	inForce     severity = iota // no warning: the value holds here anyway
	substituted                 // an invalid value was replaced; the reason is the whole warning
	unsafe                      // about durability or security, although it is not filed under a key that says so
	changesBehaviour
	unknownKey
	tuningOnly
)

// A warning says that a setting has no effect. Warnings with the same reason share a line.
type warning struct {
	severity        severity
	subject, reason string
}

func (w warning) String() string {
	if w.severity == inForce {
		return ""
	}
	return w.about(w.subject)
}

func (w warning) about(subjects ...string) string {
	switch {
	case w.severity == substituted:
		return w.reason
	case len(subjects) > 1:
		return strings.Join(subjects, ", ") + " have no effect: " + w.reason
	}
	return subjects[0] + " has no effect: " + w.reason
}

// Warnings returns what an operator should know about the configuration, one line each. Missing
// protections and settings that change behaviour come first, tuning keys last.
func (c *Config) Warnings() []string {
	lines := c.unprotectedLines()
	lines = append(lines, c.suspiciousValues()...)
	subjects := make(map[warning][]string)
	for _, key := range slices.Sorted(maps.Keys(c.warnings)) {
		if w := c.warnings[key]; w.severity != inForce && !c.isStandardPath(key) {
			group := warning{severity: w.severity, reason: w.reason}
			subjects[group] = append(subjects[group], w.subject)
		}
	}
	for _, group := range slices.SortedFunc(maps.Keys(subjects), func(a, b warning) int {
		return cmp.Or(cmp.Compare(a.severity, b.severity), cmp.Compare(a.reason, b.reason))
	}) {
		lines = append(lines, group.about(subjects[group]...))
	}
	return lines
}

func (c *Config) unprotectedLines() []string {
	return collect.Map(c.unprotected(), func(text string) string { return "UNPROTECTED: " + text + ", which this server does not enforce" })
}

// suspiciousValues describes the values that are in force but rarely mean what their author thinks.
func (c *Config) suspiciousValues() (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	lines = slices.Concat(c.replicationGaps(), c.metricsGaps(), c.backupGaps())
	for _, key := range []string{
		"transactionCheckInterval", "transactionTimeOut", "channelExpiredTimeout", "cleanResourceInterval", "syncFlushTimeout",
	} {
		if ms := c.value(byName[key]).Int(); ms < 100 {
			add("%s=%d is %d milliseconds; for %v write %d", key, ms, ms, time.Duration(ms)*time.Second, ms*1000)
		}
	}
	for _, key := range []string{"brokerName", "brokerClusterName"} {
		if name := c.text(byName[key]); name == "" || strings.ContainsFunc(name, strayInName) {
			add("%s=%q is an unusual name; it is used exactly as written", key, name)
		}
	}
	if root := c.StorePathRootDir; strings.HasPrefix(root, "~") || strings.Contains(root, "$") {
		add("storePathRootDir=%q is used exactly as written: ~ and variables are not expanded", root)
	}
	if c.Advertise == "" && !IsLoopback(c.BindAddress) && (IsLoopback(c.BrokerIP1) || c.BrokerIP1 == "0.0.0.0") {
		add("brokerIP1=%s: only clients on this machine can reach the broker", c.BrokerIP1)
	}
	return lines
}

func strayInName(r rune) bool {
	return (typedlist.IsBlank(r) || unicode.IsPunct(r) || r == '=' || r == '$') && !strings.ContainsRune("-_.%", r)
}

// IsLoopback reports whether host is localhost or a loopback address. It resolves no name.
func IsLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return (err == nil && addr.IsLoopback()) || strings.EqualFold(host, "localhost")
}

// IsLoopbackAddress is IsLoopback for the host of a host:port.
func IsLoopbackAddress(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && IsLoopback(host)
}

// isStandardPath reports whether an unsupported key names the place that this server uses anyway.
func (c *Config) isStandardPath(key string) bool {
	name, ok := standardPaths[key]
	return ok && filepath.Clean(c.ignored[key]) == filepath.Join(c.StorePathRootDir, name)
}

// printable shortens a value and quotes it if it could break a log line.
func printable(value string) string {
	value = fmt.Sprintf("%.200s", value)
	if strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(value)
	}
	return value
}
