package main

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
	"github.com/wheelmq/wheelmq/remoting"
)

// A context names only name servers or one HTTP port. This file finds the other ports of its cluster. They come from the
// cluster itself, as the addresses of brokers do: another port on the same host may belong to another installation, which
// must not get the context's credentials.

// contextHasControllers reports whether the cluster of the context in use reports every controller of -a. A context that
// cannot be read or reached has none, so the command runs as it would without one.
func contextHasControllers(cmd *cobra.Command) bool {
	var f askFlags
	probe := new(cobra.Command)
	probe.SetErr(io.Discard)
	f.add(probe)
	addTokenFlag(probe, new(string))
	if probe.ParseFlags(nil) != nil || locate(probe) != nil || contextOf(probe) == "" {
		return false
	}
	opts, err := f.options()
	if err != nil {
		return false
	}
	c := admin.New(opts)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*admin.DefaultTimeout)
	defer cancel()

	var mu sync.Mutex
	missing := (&config.Replication{ControllerAddr: flagText(cmd, "controller")}).Controllers()
	learn := func(server string, code int32) {
		settings, _ := settingsAt(ctx, c, server, code) // another server may respond
		mu.Lock()
		defer mu.Unlock()
		for _, addr := range typedlist.Split(settings["controllerAddr"]) {
			missing = slices.DeleteFunc(missing, func(typed string) bool { return sameAddress(typed, seenFromHere(addr, server)) })
		}
		if len(missing) == 0 {
			cancel() // servers that are down need not time out
		}
	}
	var asking sync.WaitGroup
	for _, nameServer := range opts.NameServers {
		asking.Go(func() {
			learn(nameServer, remoting.GetNamesrvConfig)
			groups, _ := c.Via([]string{nameServer}).Registered(ctx) // likewise
			for _, group := range groups {
				for _, broker := range group.BrokerAddrs {
					asking.Go(func() { learn(seenFromHere(broker, nameServer), remoting.GetBrokerConfig) })
				}
			}
		})
	}
	asking.Wait()
	return len(missing) == 0
}

// settingsAt returns the configuration of a name server or a broker.
func settingsAt(ctx context.Context, c *admin.Client, addr string, code int32) (map[string]string, error) {
	reply, err := c.Ask(ctx, addr, code, nil)
	if err != nil {
		return nil, err
	}
	pairs, err := config.ParseProperties(string(reply.Body))
	settings := make(map[string]string, len(pairs))
	for _, p := range pairs {
		settings[p.Key] = p.Value
	}
	return settings, err
}

// seenFromHere translates an address that a server has reported. The loopback address of a remote server is not this machine's.
func seenFromHere(addr, server string) string {
	host, port, _ := net.SplitHostPort(addr) // a malformed address matches nothing
	if reporter := hostOf(server); host == "" || (config.IsLoopback(host) && !config.IsLoopback(reporter)) {
		return net.JoinHostPort(reporter, port)
	}
	return addr
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // "" if it is malformed
	return host
}

func sameAddress(a, b string) bool {
	plain := strings.NewReplacer("localhost:", "127.0.0.1:").Replace
	return strings.EqualFold(plain(a), plain(b))
}

// ownServers returns the addresses that are on this machine, or all if none is.
func ownServers(ctx context.Context, addrs []string) []string {
	interfaces, _ := net.InterfaceAddrs() // without them, only loopback addresses count
	isOwn := func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(interfaces, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
	}
	own := slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool {
		ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", hostOf(addr)) // an unknown host is not this one
		return !slices.ContainsFunc(ips, isOwn)
	})
	if len(own) == 0 {
		return addrs
	}
	return own
}
