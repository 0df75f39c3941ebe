package broker_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// The test restores the byte itself, as a repair from a replica does.
func TestTransaction_DamagedHalfStaysOpen(t *testing.T) {
	t.Parallel()
	l := runningLab(t)
	h := l.produce("P").prepare("T", "damaged")
	flip := func() {
		log, err := l.disk.Open("commitlog/00000000000000000000", 0)
		require.NoError(t, err)
		log.Bytes()[bytes.Index(log.Bytes(), []byte("amaged"))-1] ^= 1
	}
	l.close() // the running service reads the record
	flip()
	l.open(startMs)
	for range 2 {
		l.restart()
		l.advance(time.Minute)
		reply := l.produce("P").end(h, message.SysFlagCommit, false)
		require.NotEqual(t, reply.Code, remoting.Success, "the commit of a damaged half message succeeded")
	}
	l.restart()
	l.advance(time.Second)
	flip()
	p := l.produce("P")
	l.advance(30 * time.Second)
	assert.Len(t, p.questions(), 1, "asked")
	p.commit(h)
	l.want("T", "damaged")
}
