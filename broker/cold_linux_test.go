package broker_test

import (
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/evict"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// diskLab is a lab with its store in a directory.
type diskLab struct {
	*lab
	t    *testing.T
	wire *clock.Virtual
}

func closedDiskLab(t *testing.T) *diskLab {
	l := &diskLab{lab: newLab(t), t: t, wire: clock.NewVirtual(startMs)}
	l.disk, l.wireClock = nil, l.wire
	l.config.StorePathRootDir = fixture.DiskDir(t)
	l.config.MappedFileSizeCommitLog, l.config.MaxMessageSize = 1<<20, 128<<10
	return l
}

func newDiskLab(t *testing.T) *diskLab {
	l := closedDiskLab(t)
	l.openUntilTheEnd()
	return l
}

const firstLogFile = store.CommitLogDir + "/00000000000000000000"

// bury leaves the messages in a file that the store has no reason to touch. Sends prepare the pages of the last file.
func (l *diskLab) bury() {
	l.fillLog()
	l.restart()
}

// evict takes the mapped files at or below a path of the store out of memory.
func (l *diskLab) evict(dir string) {
	l.t.Helper()
	l.settle()
	l.broker.Store().Await(0, 0) // maps the first file
	require.NoError(l.t, l.broker.Store().Flush())
	evict.Below(l.t, filepath.Join(l.config.StorePathRootDir, dir))
	l.wire.Set(l.wire.NowMillis() + 1000)
}

// messageBlocks is the size of a test's message in blocks of 512 bytes. A new file may need a few for its directory.
const messageBlocks = 150

// onLoop makes a request that needs the disk, and fails if the thread that calls the handler reads a message from it.
func (l *diskLab) onLoop(request func()) {
	l.t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Rusage
	require.NoError(l.t, unix.Getrusage(unix.RUSAGE_THREAD, &before))
	request()
	require.NoError(l.t, unix.Getrusage(unix.RUSAGE_THREAD, &after))
	blocks, waited := after.Inblock-before.Inblock, l.gauge("wheelmq_cold_requests_total", nil)
	assert.True(l.t, blocks < messageBlocks, "the event loop read %d blocks, and %v requests waited for the disk", blocks, waited)
	assert.NotEqual(l.t, waited, 0)
}

func TestEventLoop_NeverReadsTheDisk(t *testing.T) {
	t.Parallel()
	body := strings.Repeat("x", messageBlocks*512)
	pull := func(l *diskLab, expressionType, expression string) {
		l.bury()
		m := l.joinBy(remoting.LanguageJava, "G", "CONSUME_PASSIVELY", "CLUSTERING", expressionType, expression, "T")
		l.evict(firstLogFile)
		l.onLoop(func() {
			reply := m.pull("T", 0, 0, 0)
			assert.Equal(l.t, strings.Count(string(reply.Body), body), 3, "code %d, %q with %d bytes", reply.Code, reply.Remark, len(reply.Body))
		})
	}
	pop := func(l *diskLab, order bool) {
		l.bury()
		l.evict(firstLogFile)
		l.onLoop(func() {
			list := l.receive("G", 32, order)
			assert.NotEqual(l.t, len(list), 0, "popped messages")
			assert.False(l.t, slices.ContainsFunc(list, func(r receipt) bool { return r.body != body }), "a message is not whole")
		})
	}
	for name, run := range map[string]func(l *diskLab){
		"pull":          func(l *diskLab) { pull(l, "TAG", "*") },
		"pull with SQL": func(l *diskLab) { pull(l, "SQL92", "a IS NULL") },
		"pop":           func(l *diskLab) { pop(l, false) },
		"ordered pop":   func(l *diskLab) { pop(l, true) },
		"lite pop": func(l *diskLab) {
			l.makeParent("")
			l.bind("G")
			want := "a." + body + " b." + body
			l.sendLite(strings.Fields(want)...)
			c := l.liteClient("G", "c").complete("a", "b")
			l.bury()
			l.evict(firstLogFile)
			l.onLoop(func() { c.begin(remoting.PopLiteMessage, c.popHeader(32), nil) })
			got := c.messagesOf(c.conn.answer(l.t))
			got = append(got, c.popLite(32)...)
			require.Len(l.t, got, 2)
			assert.Equal(l.t, len(got.String()), len(want))
		},
		"send-back": func(l *diskLab) {
			l.bury()
			l.evict(firstLogFile)
			l.onLoop(func() { l.sendBack("G", 0) })
			l.advance(10 * time.Second)
			l.want("%RETRY%G", body)
		},
		"end of a transaction": func(l *diskLab) {
			p := l.produce("P")
			half := p.prepare("U", "half")
			p.leave()
			l.bury()
			p = l.produce("P")
			l.evict(firstLogFile)
			l.onLoop(func() { p.commit(half) })
			l.want("U", "half")
		},
		"pull of old units": func(l *diskLab) {
			l.restart()
			m := l.passively("G", "T")
			l.evict("consumequeue")
			l.onLoop(func() { require.Equal(l.t, m.pull("T", 0, 0, 0).Code, remoting.Success) })
		},
		"acknowledgement through a proxy": func(l *diskLab) {
			popped := l.wantReceived("G", false, body, body, body)
			l.restart()
			l.evict("consumequeue")
			l.onLoop(func() {
				l.must(remoting.AckMessage, &remoting.AckMessageRequest{
					ConsumerGroup: []byte("G"), Topic: []byte("T"),
					ExtraInfo: fmt.Appendf(nil, "0 %d 60000 0 0 broker-a 0 0 0", popped[0].popTime),
				})
			})
			l.advance(time.Minute)
			l.wantReceived("G", false, body, body)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDiskLab(t)
			l.sendAll("T", body, body, body)
			run(l)
		})
	}
}

func TestSlave_ServesColdPullsOffTheEventLoop(t *testing.T) {
	t.Parallel()
	slave, body := closedDiskLab(t), strings.Repeat("x", 30<<10)
	p := pairOf(t, newLab(t), slave.lab)
	p.master.sendAll("T", body, body, body)
	p.master.passively("G", "T")
	p.master.fillLog()
	p.sync()
	slave.restart() // an append makes the store prepare the pages around it
	p.sync()
	m := slave.passively("G", "T")
	slave.evict(firstLogFile)
	slave.onLoop(func() {
		reply := m.pull("T", 0, 0, 0)
		assert.Contains(t, string(reply.Body), body, "code %d, %q with %d bytes", reply.Code, reply.Remark, len(reply.Body))
	})
}

func TestColdLimits_Act(t *testing.T) {
	t.Parallel()
	l := newDiskLab(t)
	l.sendAll("T", slices.Repeat([]string{"m"}, 100)...)
	l.bury()
	m := l.passively("G", "T")
	l.mustConfigure("coldDataFlowControlEnable=true")
	l.call(remoting.UpdateColdDataFlowCtrConfig, &remoting.ExtWriter{}, []byte("G=100\n"))
	l.mustConfigure("dataReadAheadEnable=false")
	l.evict(firstLogFile)
	require.Equal(l.t, m.pull("T", 0, 0, 0).Code, remoting.Success)
	require.Equal(l.t, m.pull("T", 0, 32, 0).Code, remoting.SystemBusy)
	l.call(remoting.RemoveColdDataFlowCtrConfig, &remoting.ExtWriter{}, []byte("G"))
	require.Equal(l.t, m.pull("T", 0, 32, 0).Code, remoting.Success)
}
