package dedup

import (
	"context"
	"errors"
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/remoting"
)

// An inquiry asks a holder about keys taken under earlier homes. On the wire, the keys' digests follow the JSON.
type inquiry struct {
	Topic string `json:"topic"`
}

type findings struct {
	Entries map[int][]byte `json:"entries,omitempty"` // by the position of the digest
}

// Routes returns the request of other groups.
func (s *Service) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.LookUpKeys, Name: "LOOK_UP_KEYS", Does: remoting.Cooperates, Handler: peers.Handler(s.tasks, s.lookUp),
		Since: "WheelMQ", Test: "internal/app/node/dedup_test.go",
	}}
}

// askHolders returns the request's keys that other groups have taken. The result holds as long as the request's view,
// under which no other group takes these keys.
func (r *Request) askHolders(ctx context.Context) (map[digest]*entry, error) {
	var digests []byte
	for i := range r.items {
		digests = append(digests, r.items[i].mark.Digest[:]...)
	}
	foreign := make(map[digest]*entry)
	for _, group := range r.placing.Holders {
		var found findings
		err := r.s.opts.Groups.Call(ctx, group, remoting.LookUpKeys, &inquiry{r.topic.name}, digests, &found)
		for i := range r.items {
			e := new(entry)
			if value := found.Entries[i]; value != nil && err == nil {
				err = e.parse(value)
				// Each group has its own message clock, so takenMs travels as an age. windowMs is the holder's window.
				e.kind, e.Group = kindForeign, []byte(group)
				e.takenMs = r.s.opts.Clock.NowMillis() - e.takenMs
				foreign[r.items[i].mark.Digest] = e
			}
		}
		if err != nil {
			return nil, remoting.Errorf(remoting.ServiceNotAvailable, "another broker group may hold the dedup key: %v", peers.Explain(err))
		}
	}
	now := r.s.opts.Clock.NowMillis()
	for d, e := range foreign {
		if now >= e.takenMs+min(e.windowMs, r.windowMs) {
			delete(foreign, d)
		}
	}
	return foreign, nil
}

// lookUp answers another group's askHolders: it returns the entries of the asked keys that this group has taken.
func (s *Service) lookUp(ctx context.Context, q *inquiry, digests []byte) (found findings, err error) {
	config := s.opts.Topics.GetString(q.Topic)
	switch {
	case s.standby.Load():
		return found, errStandby
	case len(digests)%len(digest{}) != 0:
		return found, errors.New("the digests are incomplete")
	case config == nil:
		return found, nil
	}
	r := s.NewRequest()
	r.Begin(config, false)
	found.Entries = make(map[int][]byte)
	for i, d := range slices.Collect(slices.Chunk(digests, len(digest{}))) {
		var e entry
		state, err := r.read((*digest)(d), &e, s.get)
		switch {
		case err != nil:
			return found, err
		case state == open:
			return found, errOpen
		case state == taken:
			e.takenMs, e.windowMs = r.nowMs-e.takenMs, min(e.windowMs, r.windowMs)
			found.Entries[i] = e.append(nil)
		}
	}
	if len(found.Entries) == 0 {
		return found, nil
	}
	return found, s.confirmLog(ctx)
}
