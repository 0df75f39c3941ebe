package config

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// checkNames rejects names that would corrupt the records and topic tables they are written into.
func (c *Config) checkNames() error {
	for _, key := range []string{"brokerName", "brokerClusterName", "regionId", "msgTraceTopicName"} {
		if name := c.text(byName[key]); len(name) > 255 || strings.ContainsFunc(name, unicode.IsControl) {
			return byName[key].refuse(name, "at most 255 bytes without control characters")
		}
	}
	return nil
}

const maxServers = 256

func (c *Config) checkAddresses() error {
	for _, key := range []string{"brokerIP1", "bindAddress"} {
		if host := c.text(byName[key]); host != "" && !isHost(host) {
			return byName[key].refuse(host, "an IP address or a host name, not a placeholder and without a port")
		}
	}
	for _, key := range []string{"namesrvAddr", "controllerAddr"} {
		addrs := splitAddresses(c.text(byName[key]))
		if len(addrs) > maxServers {
			return fmt.Errorf("config: %s lists more than %d servers", key, maxServers)
		}
		for _, addr := range addrs {
			if !isHostPort(addr) {
				return byName[key].refuse(c.text(byName[key]), "host:port, several separated by ;")
			}
		}
	}
	if c.BrokerRole == "SLAVE" && c.HAMasterAddress != "" && !isHostPort(c.HAMasterAddress) {
		return byName["haMasterAddress"].refuse(c.HAMasterAddress, "host:port")
	}
	return nil
}

func isHostPort(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	n, _ := strconv.Atoi(port)
	return err == nil && n >= 1 && n <= 65535 && (host == "" || isHost(host))
}

// NameServers returns the distinct addresses in namesrvAddr, sorted.
func (c *Config) NameServers() []string { return splitAddresses(c.NamesrvAddr) }

var (
	// hostName allows underscores, because the names of containers have them.
	hostName = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)*\.?$`)
	// notAHost matches REPLACE_IP, your-host-ip, 192.168.x.x and mistyped IPv4 addresses.
	notAHost = regexp.MustCompile(`^[A-Z\d]*(_[A-Z\d]*)+$|(?i:^(your|replace|change)[\w-]*(ip|host|addr|address|me)$|^[\dx.]+$|^ip$)`)
)

func isHost(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || (hostName.MatchString(host) && !notAHost.MatchString(host))
}
