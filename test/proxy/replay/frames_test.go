package replay

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

// frame is a line of the recording of HTTP/2 frames.
type frame struct {
	Case, Frame, From, Debug string
	Settings                 map[string]uint32
	ALPN, Subject, Version   string
}

const (
	pingCase     = "five pings, one a second, without calls"
	idleCase     = "idle connection without calls"
	tlsCase      = "TLS"
	remotingCase = "on the remoting port"
)

// replayFrames repeats the probes below gRPC. The idle time is 1 s instead of 120 s.
func replayFrames(t *testing.T, observed *differences) {
	mq, impatient := wheelmqtest.Start(t), wheelmqtest.Start(t, wheelmqtest.Set("grpcClientIdleTimeMills=1000"))
	lines := readLines[frame](t, "frames")
	for name, addr := range map[string]string{
		idleCase: impatient.GRPCAddr(), pingCase: mq.GRPCAddr(), tlsCase: mq.GRPCAddr(), remotingCase: mq.BrokerAddr(),
	} {
		want := fields{}
		for _, line := range lines {
			if line.Case == name {
				line.addTo(want)
			}
		}
		got := fields{}
		if seen, err := probe(t, name, addr); err == nil {
			seen.addTo(got)
		} else {
			t.Logf("%s: %v", name, err)
			got["status"] = "closed"
		}
		if want.outcome() == got.outcome() {
			name = "connection"
		}
		observed.compare("HTTP/2 "+name, want, got)
	}
}

func (f *frame) addTo(to fields) {
	for name, value := range f.Settings {
		to[name] = fmt.Sprint(value)
	}
	to["GOAWAY"] = cmp.Or(f.Debug, to["GOAWAY"])
	to["ALPN"] += f.ALPN
	to["subject"] += f.Subject
	to["version"] += f.Version
}

// probe returns all that the server said as one frame.
func probe(t *testing.T, name, addr string) (*frame, error) {
	conn := require.Value(net.Dial("tcp", addr))(t)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
	seen := &frame{Settings: map[string]uint32{}}
	if name == tlsCase {
		secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		if err := secure.Handshake(); err != nil {
			return nil, err
		}
		state := secure.ConnectionState()
		seen.ALPN, seen.Version = state.NegotiatedProtocol, tls.VersionName(state.Version)
		conn, seen.Subject = secure, state.PeerCertificates[0].Subject.String()
	}
	// The next read reports a failed write.
	_, _ = io.WriteString(conn, http2.ClientPreface)
	framer := http2.NewFramer(conn, conn)
	_ = framer.WriteSettings()
	if name == idleCase {
		return seen, seen.readToPingOrGoAway(framer)
	}
	for pings := 1; ; pings++ {
		_ = framer.WritePing(false, [8]byte{})
		if err := seen.readToPingOrGoAway(framer); err != nil || name != pingCase || pings == 5 || seen.Debug != "" {
			return seen, err
		}
		time.Sleep(time.Second)
	}
}

func (f *frame) readToPingOrGoAway(framer *http2.Framer) error {
	for {
		next, err := framer.ReadFrame()
		if err != nil {
			return err
		}
		switch next := next.(type) {
		case *http2.SettingsFrame:
			for i := range next.NumSettings() {
				f.Settings[next.Setting(i).ID.String()] = next.Setting(i).Val
			}
		case *http2.GoAwayFrame:
			f.Debug = string(next.DebugData())
			return nil
		case *http2.PingFrame:
			return nil
		}
	}
}
