package config

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

var fraction = regexp.MustCompile(`^0\.(\d\d?)$`)

// normalize rewrites the other common spellings of a value.
func (k Key) normalize(value string) string {
	switch {
	case strings.HasSuffix(k.Name, "Ratio"):
		// RocketMQ's system properties give the same ratios as fractions.
		if m := fraction.FindStringSubmatch(value); m != nil {
			return (m[1] + "0")[:2]
		}
		if value == "1.0" || value == "1.00" {
			return "100"
		}
		return strings.TrimRight(value, "%％")
	case k.Name == "tls.server.need.client.auth" && strings.EqualFold(value, "required"):
		// RocketMQ's Docker example says so. RocketMQ reads it as none, which is not what its author wants.
		return "require"
	case strings.HasPrefix(k.Name, "tls.") && len(k.oneOf) > 0, k.Name == "objectStorePathStyle":
		return strings.ToLower(value)
	case k.Name == "deleteWhen":
		return strings.TrimSuffix(value, ";")
	case k.Name == "messageDelayLevel":
		return strings.NewReplacer("\u00a0", " ", "\u3000", " ").Replace(value)
	}
	return value
}

// dropImpossibleHours removes the numbers above 23 from deleteWhen. RocketMQ starts with them, and
// Apache's own Kubernetes manifest says 40.
func dropImpossibleHours(k Key, value string) (string, warning) {
	var kept, dropped []string
	for item := range strings.SplitSeq(value, ";") {
		if hour, err := strconv.Atoi(strings.TrimSpace(item)); err == nil && hour > 23 {
			dropped = append(dropped, item)
		} else {
			kept = append(kept, item)
		}
	}
	if len(dropped) == 0 {
		return value, warning{}
	}
	value = cmp.Or(strings.Join(kept, ";"), k.Default)
	subject := k.Name + "=" + printable(strings.Join(dropped, ";"))
	return value, warning{changesBehaviour, subject, "hours run from 00 to 23; using " + printable(value)}
}
