package slavesync

import (
	"context"
	"errors"
	"hash/maphash"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// A side is a broker with one table and one kind of progress.
type side struct {
	*rig.Rig
	table, progress string
	importErr       error
}

func (s *side) parts() []Part {
	part := func(name string, value *string) Part {
		return Part{
			Name: name, Progress: value == &s.progress,
			Export: func() ([]byte, error) { return []byte(*value), nil },
			Import: func(body []byte) error {
				if s.importErr == nil {
					*value = string(body)
				}
				return s.importErr
			},
		}
	}
	return []Part{part("table", &s.table), part("progress", &s.progress)}
}

func (s *side) state() *State {
	return &State{Store: s.Store, Topics: s.Topics, Groups: s.Groups, Offsets: s.Offsets, Differences: s.Differences}
}

// grow appends a record, which has the same size on both sides.
func (s *side) grow() { s.Put("T", "x", "KEYS=k") }

// A lab connects a session, whose goroutine does not run, directly to a master's handler.
type lab struct {
	master, slave *side
	server        *Server
	session       *session
}

func newLab(t *testing.T) *lab {
	l := &lab{master: &side{Rig: rig.New(t), table: "new", progress: "new"}, slave: &side{Rig: rig.New(t), table: "old", progress: "old"}}
	l.server = &Server{state: l.master.state(), parts: l.master.parts(), seed: maphash.MakeSeed(), standby: func() bool { return false }}
	l.session = &session{Client: NewClient(Options{
		State: l.slave.state(), WireClock: l.slave.Clock, Log: l.slave.Log,
		Dial: func(context.Context, string) (Conn, error) { return l, nil },
	})}
	for _, p := range l.slave.parts() {
		l.session.copies = append(l.session.copies, replicaPart{Part: p})
	}
	return l
}

func (l *lab) Call(_ context.Context, code int32, _ *remoting.ExtWriter, body []byte) (*remoting.Command, error) {
	ex := rig.Exchange(remoting.Command{Code: code, Body: body})
	err := l.server.serve(ex)
	return &remoting.Command{Body: ex.Reply.Body}, err
}

func (*lab) Close() error { return nil }

// ask runs a round in which no part rests.
func (l *lab) ask() error {
	l.session.round += slowRounds
	l.session.ask(l.slave.Context())
	return l.session.err()
}

func (l *lab) slaveHas(table, progress string) {
	l.slave.Helper()
	assert.Equal(l.slave, l.slave.table, table, "table")
	assert.Equal(l.slave, l.slave.progress, progress, "progress")
}

// After a promotion, offsets that are ahead of the log would skip the messages that are stored there next.
func TestSession_HoldsProgressUntilTheLogHasArrived(t *testing.T) {
	l := newLab(t)
	l.master.grow()
	require.NoError(t, l.ask())
	l.slaveHas("new", "old")

	l.slave.grow()
	assert.Equal(t, l.session.release(), 0, "awaited offset")
	l.slaveHas("new", "new")
}

// The master may return with other records at those offsets.
func TestSession_DropsHeldProgressWithItsConnection(t *testing.T) {
	l := newLab(t)
	l.master.grow()
	require.NoError(t, l.ask())
	l.session.disconnect()
	l.slave.grow()
	l.session.release()
	l.slaveHas("new", "old")
}

// A master that has lost its disk would otherwise empty the tables of the only copy.
func TestSession_CopiesNothingFromAMasterWithAShorterLog(t *testing.T) {
	l := newLab(t)
	l.slave.grow()
	assert.ErrorContains(t, l.ask(), "before this replica's")
	l.slaveHas("old", "old")
}

func TestSession_CopiesOnlyTablesFromAMasterThatHasNotAppliedItsLog(t *testing.T) {
	l := newLab(t)
	l.server.state.Inherits = func() bool { return true }
	require.NoError(t, l.ask())
	l.slaveHas("new", "old")

	l.server.state.Inherits = nil
	require.NoError(t, l.ask())
	l.slaveHas("new", "new")
}

func TestSession_CopiesNothingFromASlave(t *testing.T) {
	l := newLab(t)
	l.server.standby = func() bool { return true }
	assert.ErrorIs(t, l.ask(), errNotMaster)
	l.slaveHas("old", "old")
}

// The master sends only parts that differ from the replica's stamp, so a failed import must not record one.
func TestSession_RepeatsAFailedImport(t *testing.T) {
	l := newLab(t)
	l.slave.importErr = errors.New("the disk is full")
	assert.ErrorIs(t, l.ask(), l.slave.importErr)

	l.slave.importErr = nil
	require.NoError(t, l.ask())
	l.slaveHas("new", "new")
}
