package node

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/base/neighbors"
)

// advertised holds the addresses that routes carry when ports are mapped.
type advertised struct {
	rules   []advertiseRule
	general string // for clients that match no rule; may be empty
	// published replaces general for clients outside the container, and its neighbors get the address that they reached.
	// That cannot be the meaning of advertise, because a neighbor may be a proxy whose clients are outside.
	published string
	routes    func() neighbors.Routes
}

// An advertiseRule applies to clients that are in the network or reach the server at an address in it.
type advertiseRule struct {
	network netip.Prefix
	address string
}

// advertisedBy reads the keys advertise and publishedAddress.
func advertisedBy(c *config.Config) (a advertised, err error) {
	if a, err = parseAdvertise(c.Advertise); err != nil || c.PublishedAddress == "" {
		return a, err
	}
	if err := checkAdvertised(c.PublishedAddress); err != nil {
		return a, fmt.Errorf("config: publishedAddress: %w", err)
	}
	if publishes(c) {
		a.published, a.general = c.PublishedAddress, ""
	}
	return a, nil
}

// publishes reports whether publishedAddress is in effect. The Testcontainers modules set both keys to one address, because older
// images know only advertise. Any other value of advertise is the user's.
func publishes(c *config.Config) bool {
	return c.PublishedAddress != "" && (c.Advertise == "" || (c.Advertise == c.PublishedAddress && !compat.Keeps(compat.V050)))
}

// parseAdvertise reads host:port, network=host:port, or several of them separated by semicolons; the
// first rule that fits counts. A network is an address or a prefix such as 172.17.0.0/16.
func parseAdvertise(text string) (a advertised, err error) {
	a.routes = neighbors.Current
	for item := range strings.SplitSeq(text, ";") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		network, address, mapped := strings.Cut(item, "=")
		if !mapped {
			network, address = "", item
		}
		if err := checkAdvertised(address); err != nil {
			return a, fmt.Errorf("config: advertise=%q: %w", text, err)
		}
		if !mapped {
			a.general = address
			continue
		}
		prefix, err := parseNetwork(network)
		if err != nil {
			return a, fmt.Errorf("config: advertise=%q: %w", text, err)
		}
		a.rules = append(a.rules, advertiseRule{prefix, address})
	}
	return a, nil
}

func checkAdvertised(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q: expected host:port: %w", address, err)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
		return fmt.Errorf("%q: expected host:port, the port from 1 to 65535", address)
	}
	return nil
}

func parseNetwork(text string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return prefix, fmt.Errorf("%q: expected an address or a network such as 172.17.0.0/16: %w", text, err)
	}
	return prefix.Masked(), nil
}

// isSet reports whether any client gets a configured address.
func (a *advertised) isSet() bool { return len(a.rules) > 0 || a.general != "" || a.published != "" }

// to returns the address for a client that connected to reached, or "" if none is configured for it.
func (a *advertised) to(reached, client netip.Addr) string {
	if a.published != "" {
		if a.routes().IsOutside(reached, client) {
			return a.published
		}
		return ""
	}
	reached, client = reached.Unmap().WithZone(""), client.Unmap().WithZone("")
	for _, rule := range a.rules {
		if (rule.network.Contains(reached) || rule.network.Contains(client)) && !a.entersFromOutside(rule, reached, client) {
			return rule.address
		}
	}
	return a.general
}

// entersFromOutside reports whether a rule matches only because Docker forwards a published port from the bridge's gateway to the
// container's address, which are both in the bridge's network. Only a general entry with a loopback address shows that there is
// such a port. Otherwise the gateway may be a router, whose clients need the rule.
func (a *advertised) entersFromOutside(rule advertiseRule, reached, client netip.Addr) bool {
	isForHost := config.IsLoopbackAddress(a.general) && !config.IsLoopbackAddress(rule.address)
	isForNeighbors := rule.network.Contains(reached) && rule.network.Contains(client)
	return isForHost && isForNeighbors && !compat.Keeps(compat.V050) && a.routes().IsDefaultGateway(client)
}
