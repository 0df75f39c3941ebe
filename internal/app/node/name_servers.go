package node

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// tellNameServers answers as RocketMQ's address server does, so that the HTTP port's address is enough for a command.
func (i *Instance) tellNameServers(w http.ResponseWriter, r *http.Request) {
	addrs := i.nameServers()
	if len(addrs) == 0 {
		http.Error(w, `{"error":"this server knows no name server","kind":"unreachable"}`, http.StatusServiceUnavailable)
		return
	}
	asked := (&url.URL{Host: r.Host}).Hostname()
	for n, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr) // an invalid address stays as it is
		ip, _ := netip.ParseAddr(host)
		isBuiltIn := addr == i.NameServerAddr()
		if asked != "" && (isBuiltIn || host == "localhost" || ip.IsLoopback()) {
			addrs[n] = net.JoinHostPort(asked, port)
		}
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	fmt.Fprintln(w, strings.Join(slices.Compact(addrs), ";"))
}
