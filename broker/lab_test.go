package broker_test

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/auth/users"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestMain(m *testing.M) {
	fixture.Default("rapid.checks", "15") // a check has a dozen restarts
	fixture.ScaleTimeouts(20)
	fixture.Thrifty()
	time.Local = time.UTC // deleteWhen is a local hour, and startMs a fixed instant
	goleak.VerifyTestMain(m)
}

const startMs = 1_900_000_000_000

// lab is a broker on a virtual clock, with its store in memory and without sockets.
type lab struct {
	t         rig.Reporter
	disk      *region.Memory // nil: the directory in config
	newDir    func() string  // for a restored store
	clock     *clock.Virtual
	broker    *broker.Broker
	config    *config.Config
	log       logrus.FieldLogger
	conns     atomic.Uint64
	standby   bool
	grouped   bool // it logs its changes
	expires   bool // retention runs unasked
	users     users.Admin
	faults    *fault.Rules // may be nil
	wireClock clock.Clock  // nil: the machine's
	steppedMs int64        // how far the wall clock is ahead; advance needs 0
	boot      string

	route    atomic.Pointer[remoting.TopicRouteData] // of every topic; nil: the lab is alone
	unrouted string                                  // a topic that the other brokers lack

	metrics prometheus.Registerer
	health  *health.Registry
}

type steppedClock struct {
	*clock.Virtual
	aheadMs int64
}

func (c steppedClock) WallMillis() int64 { return c.NowMillis() + c.aheadMs }

func newLab(t rig.Reporter) *lab {
	log := testlog.Quiet()
	l := &lab{t: t, disk: region.NewMappedMemory(), config: config.Default(), log: log}
	// Only the test may write to the disk during a power cut.
	l.config.MessageIndexEnable = false
	l.config.MappedFileSizeCommitLog = 8 << 20
	l.config.MappedFileSizeConsumeQueue = 200_000 // a kill reads every file
	l.config.SyncFlushTimeout = await.Patience.Milliseconds()
	return l
}

// parallelLab is newLab for a test that runs beside others.
func parallelLab(t *testing.T) *lab {
	t.Parallel()
	return newLab(t)
}

// open starts the broker at a virtual time.
func (l *lab) open(at int64) {
	l.t.Helper()
	l.assemble(at)
	l.start()
}

func (l *lab) start() {
	l.t.Helper()
	require.NoError(l.t, l.broker.Start())
}

// assemble creates the broker without starting it.
func (l *lab) assemble(at int64) {
	l.t.Helper()
	differences := require.Value(difference.NewSet(""))(l.t)
	var wire clock.Clock = clock.Real{}
	if l.wireClock != nil {
		wire = l.wireClock
	}
	l.metrics, l.health = prometheus.NewRegistry(), health.NewRegistry()
	l.clock = clock.NewVirtual(at)
	var messages clock.Clock = l.clock
	if l.steppedMs != 0 {
		messages = steppedClock{l.clock, l.steppedMs}
	}
	if c := l.config; l.disk == nil && c.DiskSpaceCleanForciblyRatio == config.Default().DiskSpaceCleanForciblyRatio {
		c.DiskSpaceCleanForciblyRatio, c.DiskSpaceWarningLevelRatio = 100, 100 // the machine's disk may be nearly full
	}
	var before []remoting.Step
	if l.faults != nil {
		before = append(before, l.faults.Before)
	}
	var member *replica.Member
	if l.config.BackupTo != "" { // a restore raises the generation
		member = require.Value(replica.New(replica.Options{Config: l.config, FS: region.OS{Root: l.config.StorePathRootDir}, Log: l.log}))(l.t)
	}
	l.broker = require.Value(broker.New(broker.Options{
		Config: l.config, Memory: l.disk, StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"), Clock: messages, WireClock: wire,
		Log: l.log, Metrics: l.metrics, Health: l.health, Differences: differences, Standby: l.standby, Users: l.users,
		BuiltInRoute: l.routeOf, ExpireFiles: l.expires, Secret: "secret", Faults: l.faults, Before: before, Member: member, Boot: l.boot,
	}.WithSmallJournal()))(l.t)
	if l.grouped {
		l.broker.JoinGroup()
	}
}

func (l *lab) close() {
	l.t.Helper()
	require.NoError(l.t, l.broker.Close())
}

func (l *lab) openUntilTheEnd() {
	l.open(startMs)
	rig.Cleanup(l.t, l.close)
}

// wantHealth checks the state of a part, and some words of its reason.
func (l *lab) wantHealth(part string, state health.State, words string) {
	l.t.Helper()
	got := l.health.Report().Parts[part]
	assert.True(l.t, got.State == state && strings.Contains(got.Reason, words), "%s: %+v, want %s with %q", part, got, state, words)
}

// call sends a request and returns the answer, which must be a success.
func (l *lab) call(code int32, ext *remoting.ExtWriter, body []byte) *remoting.Command {
	l.t.Helper()
	reply := l.ask(code, ext, body)
	require.Equal(l.t, reply.Code, remoting.Success, "request %d: code %d: %s", code, reply.Code, reply.Remark)
	return reply
}

// ask makes a request that may be refused.
func (l *lab) ask(code int32, ext *remoting.ExtWriter, body []byte) *remoting.Command {
	l.t.Helper()
	ctx, cancel := await.Context()
	defer cancel()
	return require.Value(l.broker.Call(ctx, code, ext, body))(l.t)
}

// send stores a message; level 0 has no delay.
func (l *lab) send(topic string, queueID int32, body string, level int) {
	l.t.Helper()
	var named []string
	if level > 0 {
		named = []string{message.PropertyDelay, strconv.Itoa(level)}
	}
	l.sendTo(topic, queueID, body, named...)
}

func (l *lab) sendMany(n int) {
	for range n {
		l.send("T", 0, "x", 0)
	}
}

// mapMessages converts the messages of a topic, queue by queue.
func mapMessages[V any](l *lab, topic string, convert func(*message.View) V) (list []V) {
	l.t.Helper()
	require.NoError(l.t, l.broker.EachMessage(topic, func(v *message.View) error {
		list = append(list, convert(v))
		return nil
	}))
	return list
}

// mapPending converts the pending messages.
func mapPending[V any](l *lab, convert func(broker.Pending) V) (list []V) {
	l.t.Helper()
	require.Value(l.broker.EachPending(0, func(p broker.Pending) error {
		list = append(list, convert(p))
		return nil
	}))(l.t)
	return list
}

// batchItem encodes one message of a batch.
func batchItem(body string, named ...string) []byte {
	props := headers.Properties(named...)
	item := append(binary.BigEndian.AppendUint32(make([]byte, 16), uint32(len(body))), body...)
	item = append(binary.BigEndian.AppendUint16(item, uint16(len(props))), props...)
	binary.BigEndian.PutUint32(item, uint32(len(item)))
	return item
}

// sendBatch sends items to queue 0 of topic T.
func (l *lab) sendBatch(items ...[]byte) *remoting.Command {
	l.t.Helper()
	return l.ask(remoting.SendBatchMessage, sendHeader("T", 0, nil), slices.Concat(items...))
}

// resend has an operator send the message at a log offset again.
func (l *lab) resend(logOffset int64, group string) {
	l.t.Helper()
	id := message.AppendOffsetID(nil, l.recordAt(logOffset).StoreHost, logOffset)
	require.Value(l.broker.Jobs().SendAgain(string(id), group, ""))(l.t)
}

// sendBack reports that a group failed to consume the message at a log offset.
func (l *lab) sendBack(group string, commitLogOffset int64) {
	l.t.Helper()
	l.must(remoting.ConsumerSendMsgBack, &remoting.ConsumerSendMsgBackRequest{Offset: commitLogOffset, Group: group, MaxReconsumeTimes: -1})
}

// serve has the broker answer a request that comes by a connection.
func (l *lab) serve(conn remoting.Conn, language remoting.Language, code, opaque int32, ext *remoting.ExtWriter, body []byte) {
	l.t.Helper()
	l.serveVersion(conn, language, remoting.Version, code, opaque, ext, body)
}

func (l *lab) serveVersion(conn remoting.Conn, language remoting.Language, version, code, opaque int32, ext *remoting.ExtWriter, body []byte) {
	l.t.Helper()
	var ex remoting.Exchange
	ex.Begin(conn)
	require.NoError(l.t, remoting.Decode(remoting.AppendRequest(nil, code, opaque, 0, ext, body), &ex.Req))
	ex.Req.Language, ex.Req.Version = language, version
	l.broker.Router().Serve(&ex)
	if ex.Deferred() {
		l.broker.AwaitCreations()
		return
	}
	require.NoError(l.t, conn.SendParts(remoting.AppendReplyHead(nil, opaque, &ex.Reply), ex.Reply.Parts, ex.Reply.Release))
}

// received is the command of a frame that the broker sends in parts.
func received(head []byte, parts [][]byte, release func()) (*remoting.Command, error) {
	head = append(head, slices.Concat(parts...)...)
	if release != nil {
		release()
	}
	cmd := new(remoting.Command)
	return cmd, remoting.Decode(head, cmd)
}

func (l *lab) routeOf(topic string) remoting.TopicRouteData {
	if topic == l.unrouted {
		return remoting.TopicRouteData{}
	}
	return *cmp.Or(l.route.Load(), new(remoting.TopicRouteData))
}
