package ha

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/failover/truncation"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

// recordedFileSize is mappedFileSizeCommitLog in testdata, which holds traffic between RocketMQ 5.5.0 brokers.
const recordedFileSize = 64 << 10

// recording returns the TCP segments of each side.
func recording(t testing.TB, name string) (slave, master [][]byte) {
	b := require.Value(os.ReadFile("testdata/" + name + ".jsonl.gz"))(t)
	text := require.Value(gzip.NewReader(bytes.NewReader(b)))(t)
	sides := map[string][][]byte{}
	for lines := json.NewDecoder(text); lines.More(); {
		var segment struct{ From, Hex string }
		require.NoError(t, lines.Decode(&segment))
		sides[segment.From] = append(sides[segment.From], require.Value(hex.DecodeString(segment.Hex))(t))
	}
	return sides["client"], sides["server"]
}

// replay is a connection whose other end has said everything in advance.
type replay struct {
	net.Conn
	in  net.Buffers
	out []byte
}

func (r *replay) Read(b []byte) (int, error) { return r.in.Read(b) }
func (r *replay) Write(b []byte) (int, error) {
	r.out = append(r.out, b...)
	return len(b), nil
}
func (r *replay) SetReadDeadline(time.Time) error  { return nil }
func (r *replay) SetWriteDeadline(time.Time) error { return nil }

// hear feeds a master's bytes to the node's Client and returns what that wrote.
func (n *node) hear(master Master, segments ...[]byte) ([]byte, error) {
	opts := ClientOptions{Store: n.store, BrokerID: n.id, Log: quiet}
	if master.Epoch > 0 {
		opts.Epochs = n.epochs
	}
	conn := &replay{in: slices.Clone(segments)}
	err := NewClient(opts).receive(conn, master, maxOffset)
	return conn.out, err
}

// The Client takes the recorded log. The Server then sends the same bytes as RocketMQ, up to the message that was
// stored during the recording.
func TestRecordings_NewSlave(t *testing.T) {
	t.Parallel()
	const lateRecord, end = 0x2c018, 0x2c0e4
	for name, c := range map[string]struct {
		epoch           int32
		opening, header int
	}{"plain": {0, plainReportSize, plainFrameSize}, "autoswitch": {1, helloSize + reportSize, frameSize}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			slave, master := recording(t, name)
			opening := slices.Concat(slave...)[:c.opening]
			n := newNode(t, 2, withFiles(recordedFileSize))
			said, err := n.hear(Master{Epoch: c.epoch}, master...)
			if !errors.Is(err, io.EOF) || n.store.Published() != end || n.epochs.Last() != c.epoch {
				t.Fatalf("published %#x in epoch %d: %v", n.store.Published(), n.epochs.Last(), err)
			}
			assert.True(t, bytes.HasPrefix(said, opening) && bytes.HasSuffix(said, slave[len(slave)-1]), "the slave said %x", said)
			require.ErrorIs(t, n.store.Cut(lateRecord), store.ErrReopen)
			var opts ServerOptions
			if n.reopen(); c.epoch > 0 {
				opts = new(arbiter).elect(1, Settings{})
			}
			want := slices.Concat(master...)
			n.lead(opts).answers(opening, want[:len(want)-2*c.header-(end-lateRecord)])
		})
	}
}

// Before its first message, RocketMQ names the offset -1.
func TestClient_EmptyRocketMQ(t *testing.T) {
	t.Parallel()
	log := newNode(t, 1).lead(ServerOptions{}).fill(2).log()
	for epoch, first := range []int64{1, 0} {
		conn, n := &replay{}, newNode(t, 2)
		w := newWire(conn, time.Hour)
		if w.plain = epoch == 0; !w.plain {
			require.NoError(t, w.writeHistory(history{0, []Epoch{{Epoch: 1}}}))
			require.NoError(t, w.writeFrame(frame{offset: -1, epoch: 1, confirm: -1}, nil))
		}
		idle := len(conn.out)
		require.NoError(t, w.writeFrame(frame{offset: first}, log[first:]))
		_, err := n.hear(Master{Epoch: int32(epoch), FileSize: fileSize, MinOffset: -1}, conn.out[:idle], conn.out[idle:])
		assert.True(t, errors.Is(err, io.EOF) && bytes.Equal(n.log(), log), "epoch %d: the log ends at %d: %v", epoch, n.store.LogEnd(), err)
	}
}

func (n *node) answers(request, want []byte) {
	n.t.Helper()
	w, got := n.dial(), make([]byte, len(want))
	require.NoError(n.t, w.write(request))
	_, err := io.ReadFull(w.in, got)
	assert.True(n.t, err == nil && bytes.Equal(got, want), "the master sent %.100x (%v), want %.100x", got, err, want)
}

func TestRecordings_FormerMaster(t *testing.T) {
	t.Parallel()
	const cut = 1218
	slave, master := recording(t, "autoswitch-truncate")
	told, err := newWire(&replay{in: slices.Clone(master)}, time.Hour).readHistory()
	got := truncation.SharedEnd([]Epoch{{Epoch: 1, EndOffset: 1833}}, told.epochs)
	assert.True(t, err == nil && got == cut, "cut at %d: %v", got, err)
	var a arbiter
	n := newNode(t, 2).lead(a.elect(2, Settings{}))
	n.send(cut-92).want(t, store.PutOK)
	n.reopen()
	require.NoError(t, n.epochs.begin(2))
	require.Value(n.store.Append(cut, master[4]))(t)
	n.lead(a.elect(2, Settings{})).answers(slices.Concat(slave[:2]...), slices.Concat(master[:5]...))
}
