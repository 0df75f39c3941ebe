package ha

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const fileSize = 16 << 10

var (
	quiet  = &logrus.Logger{Out: io.Discard}
	serial atomic.Int64 // makes every body unique
)

// node is a broker without services: a store on a simulated disk, and its Server or Client.
type node struct {
	t      testing.TB
	id     int64
	opts   store.Options
	store  *store.Store
	epochs *Epochs

	server *Server
	master Master // how slaves reach server

	client *Client
	cancel context.CancelFunc
	ended  chan error
}

func newNode(t testing.TB, id int64, changes ...func(*store.Options)) *node {
	n := &node{t: t, id: id, opts: store.Options{
		Memory: region.NewMemory(), Following: true, CommitLogFileSize: fileSize, ConsumeQueueFileSize: 20 * store.UnitSize,
		Clock: clock.Real{}, Log: quiet, TagsCode: func(string, []byte) int64 { return 0 },
		StoredTagsCode: func(*message.View) int64 { return 0 }, SyncFlushTimeoutMs: await.Patience.Milliseconds(),
		Retention: store.Retention{Keep: true}, // the recorded logs have expired, and would go in the hour of deleteWhen
	}}
	for _, change := range changes {
		change(&n.opts)
	}
	n.open()
	t.Cleanup(n.close)
	return n
}

func withFiles(size int) func(*store.Options) {
	return func(o *store.Options) { o.CommitLogFileSize = size }
}

func (n *node) open() {
	n.store = require.Value(store.Open(n.opts))(n.t)
	require.NoError(n.t, n.store.Start())
	n.epochs = require.Value(OpenEpochs(n.store))(n.t)
}

// stop ends the node's role and returns the result of its Client.
func (n *node) stop() (err error) {
	if n.server != nil {
		require.NoError(n.t, n.server.Close())
	}
	if n.client != nil {
		n.cancel()
		err = <-n.ended
	}
	n.server, n.client = nil, nil
	return err
}

func (n *node) close() {
	_ = n.stop()
	require.NoError(n.t, n.store.Close())
}

func (n *node) reopen() {
	n.close()
	n.open()
}

func listen(t testing.TB) net.Listener {
	return require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
}

// lead makes the node a master. Nothing times out unless opts says so.
func (n *node) lead(opts ServerOptions) *node {
	if n.stop() != nil {
		n.reopen()
	}
	opts.Store, opts.Listener, opts.Log = n.store, listen(n.t), quiet
	opts.Settings = patient(opts.Settings)
	n.master = Master{Addr: opts.Listener.Addr().String(), Native: true}
	if term := opts.Term; term != nil {
		term.Epochs, n.master.Epoch = n.epochs, term.Epoch
	}
	n.server = require.Value(Serve(opts))(n.t)
	return n
}

func patient(s Settings) Settings {
	s.SlaveTimeout, s.MaxLag = cmp.Or(s.SlaveTimeout, await.Patience), cmp.Or(s.MaxLag, await.Patience)
	s.Heartbeat, s.Housekeeping = cmp.Or(s.Heartbeat, await.Patience), cmp.Or(s.Housekeeping, await.Patience)
	return s
}

// start begins to follow a master.
func (n *node) start(master Master, opts ClientOptions) {
	_ = n.stop()
	opts.Store, opts.BrokerID, opts.Log, opts.Housekeeping = n.store, n.id, quiet, await.Patience
	opts.Resolve = func(context.Context) (Master, error) { return master, nil }
	if master.Epoch > 0 {
		opts.Epochs = n.epochs
	}
	ctx, cancel := context.WithCancel(context.Background())
	client, ended := NewClient(opts), make(chan error, 1)
	n.client, n.cancel, n.ended = client, cancel, ended
	go func() { ended <- client.Run(ctx) }()
}

// try follows a master, reopening as asked, until it is connected or has failed once.
func (n *node) try(master Master, opts ClientOptions) error {
	for {
		n.start(master, opts)
		var status ClientStatus
		await.Until(n.t, "the slave connects or fails", func() bool {
			status = n.client.Status()
			return status.Connected || status.Err != nil && !errors.Is(status.Err, os.ErrDeadlineExceeded)
		})
		if !errors.Is(status.Err, store.ErrReopen) {
			return status.Err
		}
		n.reopen()
	}
}

func (n *node) follow(master *node) *node {
	n.t.Helper()
	require.NoError(n.t, n.try(master.master, ClientOptions{}))
	return n
}

// sent is one put.
type sent struct {
	message.Record
	done store.Results
}

func (n *node) send(size int) sent {
	body := fmt.Appendf(nil, "%*d", size, serial.Add(1))
	s := sent{message.Record{Topic: "T", QueueID: int32(size % 3), Body: body}, make(store.Results, 1)}
	if res, pending := n.store.Put(&s.Record, s.done); !pending {
		s.done <- res
	}
	return s
}

func (s sent) want(t testing.TB, status store.Status) {
	t.Helper()
	res := await.Receive(t, "the answer to the put", s.done)
	require.Equal(t, res.Status, status, "put: %+v", res)
}

// fill puts records of about 1 KiB.
func (n *node) fill(records int) *node {
	n.t.Helper()
	for i := range records {
		n.send(900+i%100).want(n.t, store.PutOK)
	}
	return n
}

// expire deletes the log files before the last.
func (n *node) expire() {
	require.NoError(n.t, n.store.Flush())
	// The last request below can still be waiting on return, and must not find the next files expired.
	defer n.store.SetRetention(n.store.Retention())
	keep := store.DefaultRetention()
	keep.ReservedMs, keep.Keep = 0, true
	n.store.SetRetention(keep)
	await.Until(n.t, "the files are deleted", func() bool {
		n.store.DeleteExpired()
		return n.store.LogEnd()-n.store.MinCommitLogOffset() < fileSize
	})
}

func (n *node) log() (b []byte) {
	for at := n.store.MinCommitLogOffset(); at+int64(len(b)) < n.store.HeldEnd(); {
		slice := require.Value(n.store.ReadLog(at+int64(len(b)), fileSize))(n.t)
		b = append(b, slice.Bytes...)
		slice.Release()
	}
	return b
}

func (n *node) units() (units []store.Unit) {
	for _, q := range n.store.Queues("T") {
		for i := q.Min(); i < q.Max(); i++ {
			u, _ := q.Unit(i)
			u.TagsCode = i
			units = append(units, u)
		}
	}
	return units
}

// equals waits until the node has published the master's whole log, and compares bytes and queues.
func (n *node) equals(master *node) {
	n.t.Helper()
	await.Until(n.t, "the slave has the log", func() bool {
		end := master.store.LogEnd()
		return n.store.Published() == end && master.store.Published() == end
	})
	require.True(n.t, bytes.Equal(n.log(), master.log()), "the log of broker %d differs from that of its master %d", n.id, master.id)
	require.EqualSlices(n.t, n.units(), master.units(), "the queues of broker %d", n.id)
}

// holdsBack fails if the master would acknowledge a put.
func (n *node) holdsBack(s sent) {
	n.t.Helper()
	if confirmed := n.server.replicas.Confirm(n.store.LogEnd()); confirmed > s.CommitLogOffset || len(s.done) > 0 {
		n.t.Fatalf("the record at %d is answered or confirmed, up to %d", s.CommitLogOffset, confirmed)
	}
}

// dial connects to the node's Server the way a RocketMQ slave does.
func (n *node) dial() *wire {
	conn := require.Value(net.Dial("tcp", n.master.Addr))(n.t)
	n.t.Cleanup(func() { conn.Close() })
	w := newWire(conn, await.Patience)
	w.plain = n.master.Epoch == 0
	return w
}

// arbiter applies the controller's rules to one group.
type arbiter struct {
	mu         sync.Mutex
	epoch      int32
	set        SyncStateSet
	asked      atomic.Int64
	down, mute atomic.Bool // requests are lost; answers are lost
}

// elect returns the options of a new master.
func (a *arbiter) elect(id int64, settings Settings) ServerOptions {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.epoch++
	a.set = SyncStateSet{[]int64{id}, a.set.Epoch + 1}
	term := &Term{Epoch: a.epoch, BrokerID: id, InSync: a.set}
	term.Alter = func(_ context.Context, want SyncStateSet) (SyncStateSet, error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.asked.Add(1)
		heard := !a.down.Load() && term.Epoch == a.epoch
		if heard && want.Epoch == a.set.Epoch {
			a.set = SyncStateSet{want.Members, want.Epoch + 1}
		}
		if !heard || a.mute.Load() {
			return SyncStateSet{}, errors.New("no answer")
		}
		return a.set, nil
	}
	settings.AllAck = true
	return ServerOptions{Term: term, Settings: settings}
}

func (a *arbiter) members() []int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.set.Members
}

func (n *node) awaitSet(members ...int64) {
	n.t.Helper()
	await.Until(n.t, fmt.Sprint("the set is ", members), func() bool {
		return slices.Equal(n.server.Status().InSync.Members, members)
	})
}
