package offline_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/offline"
	"github.com/wheelmq/wheelmq/store/region"
)

// begin is when every store of these tests was written, ms.
const begin = 1_796_000_000_000

func options(dir string) store.Options {
	return store.Options{
		Dir: dir, Clock: clock.NewVirtual(begin), Log: testlog.Quiet(), StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
		CommitLogFileSize: 128 << 10, ConsumeQueueFileSize: 100 * store.UnitSize, MaxMessageSize: 32 << 10, TagsCode: tagsCode,
		Retention: store.Retention{Keep: true, WarnRatio: 1, IntervalMs: 10_000}, // the machine's disk may be nearly full
	}
}

// tagsCode is the due time of a delayed record, as the broker has it.
func tagsCode(topic string, props []byte) int64 {
	if topic == message.TopicSchedule {
		if n, err := strconv.ParseInt(headers.Property(props, message.PropertyDueMs), 10, 64); err == nil {
			return n
		}
	}
	tags, _ := message.PropertyGet(props, message.PropertyTags)
	return message.TagsHash(tags)
}

// builder fills a store.
type builder struct {
	t   *testing.T
	dir string
	s   *store.Store
}

func build(t *testing.T) *builder {
	t.Helper()
	b := &builder{t: t, dir: t.TempDir()}
	b.open()
	return b
}

func (b *builder) open() {
	b.t.Helper()
	s := require.Value(store.Open(options(b.dir)))(b.t)
	require.NoError(b.t, s.Start())
	b.s = s
}

func (b *builder) close() {
	b.t.Helper()
	require.NoError(b.t, b.s.Close())
}

// put stores a record; properties are name, value, name, value …
func (b *builder) put(topic string, queueID int32, body string, properties ...string) store.PutResult {
	b.t.Helper()
	rec := message.Record{Topic: topic, QueueID: queueID, Body: []byte(body), BornHost: netip.MustParseAddrPort("127.0.0.1:5")}
	rec.Properties = headers.Properties(properties...)
	res, _ := b.s.Put(&rec, nil)
	require.True(b.t, res.OK(), "put to %s: %+v", topic, res)
	return res
}

// plain stores n records of 300 bytes and more in the topic's queues 0 and 1 in turn.
func (b *builder) plain(topic string, n int) (results []store.PutResult) {
	b.t.Helper()
	return lists.Of(n, func(i int) store.PutResult {
		return b.put(topic, int32(i%2), fmt.Sprintf("%d%s", i, strings.Repeat("x", 300)), "KEYS", "k"+strconv.Itoa(i))
	})
}

func (b *builder) write(name, content string) {
	b.t.Helper()
	fixture.Write(b.t, filepath.Join(b.dir, name), content)
}

// overwrite changes bytes of a file.
func (b *builder) overwrite(name string, at int64, content string) {
	b.t.Helper()
	f := require.Value(os.OpenFile(filepath.Join(b.dir, name), os.O_WRONLY, 0))(b.t)
	defer f.Close()
	require.Value(f.WriteAt([]byte(content), at))(b.t)
}

func (b *builder) remove(name string) {
	b.t.Helper()
	require.NoError(b.t, os.RemoveAll(filepath.Join(b.dir, name)))
}

// readOnly is the directory as this package is given it.
func (b *builder) readOnly() region.FS { return region.OS{Root: b.dir, ReadOnly: true} }

func (b *builder) offline() *offline.Dir {
	b.t.Helper()
	d := require.Value(offline.Open(b.readOnly()))(b.t)
	b.t.Cleanup(func() { assert.NoError(b.t, d.Close()) })
	return d
}

// fingerprint lists every name below the directory with its size and content.
func (b *builder) fingerprint() string {
	b.t.Helper()
	return fixture.Fingerprint(b.t, b.dir)
}
