package dedup

import (
	"context"
	"encoding/json"
	"sync/atomic"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// The queues of rmq_sys_wheelmq_dedup.
const (
	noteQueue   = 0
	beaconQueue = 1
)

const (
	// maxNotes limits the notes of one batch.
	maxNotes = 100
	// maxNotedKey is the most bytes of a key that a note keeps.
	maxNotedKey = 255
)

// putNotes stores the notes of the duplicates. A note waits and times out like a client's message.
func (r *Request) putNotes(sent *message.Record, done store.Completion) (store.PutResult, bool, error) {
	var notes []message.Record
	for i := 0; i < len(r.items) && len(notes) < maxNotes; i++ {
		it := &r.items[i]
		if !it.Duplicate {
			continue
		}
		d := message.Duplicate{
			Topic: r.topic.name, Key: string(it.key[:min(len(it.key), maxNotedKey)]), ID: string(it.own), FirstID: string(it.UniqKey),
			Producer: sent.BornHost.String(), AtMs: clock.WallMillis(r.s.opts.Clock),
		}
		if it.Host.IsValid() {
			d.FirstOffsetID = string(message.AppendOffsetID(nil, it.Host, it.CommitLogOffset))
		}
		body, err := json.Marshal(d)
		if err != nil {
			return store.PutResult{}, false, err
		}
		keys := d.FirstID
		if d.ID != d.FirstID {
			keys += " " + d.ID
		}
		note := r.s.record(noteQueue, body)
		note.BornTimestamp, note.Properties = d.AtMs, message.PropertyAppend(nil, message.PropertyKeys, keys)
		if len(notes) > 0 {
			note.BornTimestamp = notes[0].BornTimestamp
		}
		notes = append(notes, note)
	}
	return r.s.opts.Appender.PutBatch(notes, appender.FromClient, done)
}

func (s *Service) record(queueID int32, body []byte) message.Record {
	return message.Record{
		Topic: message.TopicDedup, QueueID: queueID, Body: body, Ordinary: true,
		BornTimestamp: clock.WallMillis(s.opts.Clock), BornHost: s.opts.StoreHost, StoreHost: s.opts.StoreHost,
	}
}

// beacons knows which log file needs no further beacon.
type beacons struct{ fileEnd atomic.Int64 }

// markLog stores a beacon unless the log's last file has one. Two beacons at the same instant do no harm.
func (s *Service) markLog() error {
	end := s.opts.Store.LogEnd()
	if end < s.beacons.fileEnd.Load() {
		return nil
	}
	res, _, err := s.putBeacon(nil)
	if err != nil {
		return err
	}
	s.use(end)
	size := s.opts.Store.CommitLogFileSize()
	s.beacons.fileEnd.Store(res.CommitLogOffset - res.CommitLogOffset%size + size)
	return nil
}

func (s *Service) putBeacon(done store.Completion) (store.PutResult, bool, error) {
	beacon := s.record(beaconQueue, []byte("{}"))
	return s.opts.Appender.Put(&beacon, appender.FromClient, done)
}

// confirmLog returns once all records so far are as durable as a send needs.
func (s *Service) confirmLog(ctx context.Context) error {
	done := make(store.Results, 1)
	_, pending, err := s.putBeacon(done)
	if !pending {
		return err
	}
	select {
	case res := <-done:
		if res.Status != store.PutOK {
			return errUnconfirmed
		}
		return nil
	case <-ctx.Done():
		return errUnconfirmed
	}
}
