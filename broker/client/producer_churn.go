package client

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// producerGapMs ends a series of shutdowns, so that a job that runs every minute is not reported.
	producerGapMs = 30_000
	// producerShutdowns is the length at which a series that has lasted churnSpanMs is reported.
	producerShutdowns = 20
	// maxProducerHosts bounds the series that are tracked.
	maxProducerHosts = 1024
)

// IsInnerProducer reports whether Java clients register a producer group by themselves, for their retries and traces.
func IsInnerProducer(group string) bool {
	return group == "CLIENT_INNER_PRODUCER" || strings.HasPrefix(group, "_INNER_TRACE_PRODUCER")
}

// noteShutdown counts a shutdown. Starts cannot be counted, because a short-lived producer may never send a heartbeat. r.mu is held.
func (r *Registry) noteShutdown(conn remoting.Conn, group, clientID string) {
	if IsInnerProducer(group) {
		return
	}
	// The client ID distinguishes the hosts behind one NAT address.
	name, _, _ := strings.Cut(clientID, "@")
	host, now := fmt.Sprintf("%.64q (%s)", name, conn.RemoteAddr().Addr()), r.opts.WireClock.NowMillis()
	c, known := r.producerChurn[host]
	if !known && len(r.producerChurn) >= maxProducerHosts {
		maps.DeleteFunc(r.producerChurn, func(_ string, c churn) bool { return now-c.lastMs >= producerGapMs })
		if len(r.producerChurn) >= maxProducerHosts {
			return
		}
	}
	if !known || now-c.lastMs >= producerGapMs {
		c = churn{firstMs: now}
	}
	collect.Put(&r.producerChurn, host, churn{generations: c.generations + 1, firstMs: c.firstMs, lastMs: now})
}

// ChurningProducers describes the hosts that keep starting and shutting down producers.
func (r *Registry) ChurningProducers() (hosts []string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	now := r.opts.WireClock.NowMillis()
	for host, c := range r.producerChurn {
		if c.generations >= producerShutdowns && c.lastMs-c.firstMs >= churnSpanMs && now-c.lastMs < producerGapMs {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}
