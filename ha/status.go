package ha

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// ServerStatus is a master's view of its slaves.
type ServerStatus struct {
	End, Confirmed int64        // log offsets
	InSync         SyncStateSet // as the controller has agreed; empty in plain mode
	Present        int          // brokers that count towards MinInSyncReplicas; a smaller set keeps its absent members
	Refused        string       // describes a recently refused slave, or is ""
	Replicas       []Replica
}

// Replica is a connected slave.
type Replica struct {
	ID                              int64 // 0 for RocketMQ's plain slaves
	Addr                            string
	Native, Learner, InSync, TLS    bool
	Acked, Sent                     int64 // log offsets
	LagBytes, LagMs, BytesPerSecond int64
	SilentMs                        int64 // since its last report
}

// Status returns the current state. The slaves are ordered by id.
func (s *Server) Status() ServerStatus {
	q, now := s.replicas, time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	status := ServerStatus{Confirmed: q.store.Confirmed(), End: q.store.LogEnd()}
	if r := s.refused.Load(); r != nil && now.Sub(r.at) < refusalLife {
		status.Refused = r.text
	}
	status.InSync, status.Present = SyncStateSet(q.quorum.Agreed()), q.quorum.InSync()
	for _, sl := range q.all() {
		sl.Measure(q.store.HeldEnd(), now)
		r := Replica{
			ID: sl.ID, Addr: sl.addr.String(), Native: sl.Native, Learner: sl.Learner, TLS: sl.secure,
			Acked: max(sl.Acked, 0), Sent: sl.sent.Load(), LagBytes: status.End - max(sl.Acked, q.store.MinCommitLogOffset()),
			LagMs: max(0, now.Sub(sl.CaughtUp).Milliseconds()), BytesPerSecond: sl.rate.add(0, now),
			InSync: slices.Contains(status.InSync.Members, sl.ID), SilentMs: sl.Silence(now).Milliseconds(),
		}
		if s.opts.Term == nil {
			r.InSync = !sl.Learner && sl.Acked != noOffset && r.LagBytes < q.settings.Load().MaxGap
		}
		status.Replicas = append(status.Replicas, r)
	}
	slices.SortFunc(status.Replicas, func(a, b Replica) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Addr, b.Addr))
	})
	return status
}

// ClientStatus is a slave's view of its master.
type ClientStatus struct {
	MasterAddr string
	// Connected means that the logs agree and the master is sending. CaughtUp means that this connection has also
	// reached the master's end.
	Connected, CaughtUp bool
	Native, TLS         bool
	// End and MasterEnd are log offsets. RocketMQ's plain master tells only what it has sent.
	End, MasterEnd                  int64
	LagBytes, LagMs, BytesPerSecond int64
	LastReadMs, LastWriteMs         int64 // Unix time
	Err                             error // why it is not connected, or nil
}

// Status returns the current state.
func (c *Client) Status() ClientStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	status, now := c.status, time.Now()
	status.End, status.BytesPerSecond = c.opts.Store.LogEnd(), c.rate.add(0, now)
	status.LagBytes = max(0, status.MasterEnd-status.End)
	if status.LagBytes > 0 || !status.CaughtUp {
		status.LagMs = now.Sub(c.level).Milliseconds()
	}
	return status
}

// meter measures bytes per second.
type meter struct {
	mu          sync.Mutex
	since       time.Time
	bytes, rate int64
}

// add counts bytes and returns the rate of the last period of a second or more.
func (m *meter) add(bytes int, now time.Time) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if period := now.Sub(m.since); period >= time.Second {
		m.rate = int64(float64(m.bytes) / period.Seconds())
		m.since, m.bytes = now, 0
	}
	m.bytes += int64(bytes)
	return m.rate
}
