package storeimport

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// popped is a value of the family "popState": a message that is not acknowledged.
type popped struct {
	Group     string `json:"groupId"`
	Topic     string `json:"topicId"`
	QueueID   int32  `json:"queueId"`
	Offset    int64  `json:"offset"`
	PopTime   int64  `json:"popTime"`
	Invisible int64  `json:"invisibleTime"`
}

func (p *popped) key() pop.Key { return pop.Key{Group: p.Group, Topic: p.Topic, QueueID: p.QueueID} }

// popBatch is the most messages that one pop takes.
const popBatch = 32

// pops converts the messages in flight of popConsumerKVServiceEnable.
//
// With that key, RocketMQ commits the offset at which the last pop began, and keeps the pop's end only in memory. So a message
// in flight may still lie ahead of the group's offset. That message must not come twice: the import either moves the offset
// past the message, or does not hold the message in flight.
type pops struct {
	*job
	last      map[pop.Key]int64 // the highest offset in flight
	committed map[pop.Key]int64
}

func (j *job) convertPops() error {
	p := pops{job: j, last: make(map[pop.Key]int64), committed: make(map[pop.Key]int64)}
	err := p.eachPopped(func(m *popped) error {
		p.last[m.key()] = max(p.last[m.key()], m.Offset)
		return nil
	})
	if err != nil || len(p.last) == 0 {
		return err
	}
	j.converted("RocksDB pop state", popDir)
	for _, name := range []string{offsetsFile, lightOffsetsFile} {
		if err := p.passLastPops(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return p.writeJournal()
}

func (p *pops) eachPopped(visit func(*popped) error) error {
	return p.each(popDir, popFamily, func(key, value []byte) error {
		var m popped
		if json.Unmarshal(value, &m) != nil || m.Group == "" || m.PopTime <= 0 {
			return unknownEntry("a popped message", key)
		}
		return visit(&m)
	})
}

// passLastPops moves the offsets in a file past the messages in flight.
func (p *pops) passLastPops(name string) error {
	text, err := p.to.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var file struct {
		DataVersion dataVersion                `json:"dataVersion"`
		Offsets     map[string]map[int32]int64 `json:"offsetTable"`
		Light       map[string]int64           `json:"lmqOffsetTable,omitempty"`
	}
	if err := errors.Join(err, fastjson.Unmarshal(text, &file)); err != nil {
		return err
	}
	for k := range p.last {
		row := k.Topic + "@" + k.Group
		if committed, ok := file.Offsets[row][k.QueueID]; ok {
			file.Offsets[row][k.QueueID] = p.pass(k, committed)
		}
		if committed, ok := file.Light[row]; ok {
			file.Light[row] = p.pass(k, committed)
		}
	}
	text, _ = json.Marshal(file) // numbers and strings cannot fail
	return p.to.WriteFile(name, text)
}

// pass returns a group's new offset. An offset that is further back than one pop has been reset. After a kill, the rest of
// the pop may have been in flight in a buffer.
func (p *pops) pass(k pop.Key, committed int64) int64 {
	if last := p.last[k]; last >= committed && last < committed+popBatch && !p.has(store.AbortFile) {
		committed = last + 1
	}
	p.committed[k] = max(p.committed[k], committed)
	return committed
}

func (p *pops) writeJournal() error {
	// The journal needs no offsets, and only a server can load those of light queues.
	offsets, err := offset.New(offset.Options{
		WireClock: clock.Real{}, Clock: p.clock, Log: p.Log, Config: persist.In(region.NewMemory(), "config"),
	})
	if err != nil {
		return err
	}
	service, err := pop.New(pop.Options{Clock: p.clock, WireClock: clock.Real{}, FS: p.to, Store: p.store, Offsets: offsets, Log: p.Log})
	if err != nil {
		return err
	}
	err = p.eachPopped(func(m *popped) error {
		if q := p.store.Queue([]byte(m.Topic), m.QueueID); q == nil || m.Offset < q.Min() || m.Offset >= q.Max() {
			p.report.Expired++
			return nil
		}
		p.report.Popped++
		if committed, ok := p.committed[m.key()]; ok && m.Offset >= committed {
			return nil
		}
		return service.Inherit(m.key(), m.Offset, m.PopTime, m.Invisible)
	})
	return errors.Join(err, service.Close())
}
