package freeport

import (
	"os"
	"strconv"
	"strings"
)

// span is the port range [first, end).
type span struct{ first, end int }

// The blocks begin above the ports that a RocketMQ has by default, and end below the ephemeral
// ports, so that no outgoing connection takes a port between its choice and its use.
const (
	lowest  = 11000
	highest = 31000
	// stride separates the first blocks of processes with consecutive ids.
	stride = 7
	// fewest is the minimum number of blocks. The span overlaps the ephemeral ports if it must.
	fewest = 100
)

// belowEphemeral returns the span between RocketMQ's default ports and the ephemeral ports.
func belowEphemeral() span {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return span{lowest, highest}
	}
	return below(string(text))
}

// below computes that span from the text of Linux's ip_local_port_range.
func below(text string) span {
	words := strings.Fields(text)
	if len(words) == 0 {
		return span{lowest, highest}
	}
	first, err := strconv.Atoi(words[0])
	if err != nil || first < lowest+fewest*blockPorts {
		return span{lowest, highest}
	}
	return span{lowest, min(highest, first)}
}
