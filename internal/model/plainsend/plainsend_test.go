package plainsend

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestIs_RefusesAllLaterWork(t *testing.T) {
	for _, name := range []string{
		"DELAY", "TIMER_DELAY_SEC", "TIMER_DELAY_MS", "TIMER_DELIVER_MS", "__STARTDELIVERTIME", "TIMER_DEL_UNIQKEY", "TRAN_MSG",
		"WMQ_SPREAD", "WMQ_REPEAT", "WMQ_TIMER_CANCEL",
	} {
		assert.False(t, Is(0, []byte(name+"\x011\x02TAGS\x01a\x02")), name)
	}
	assert.False(t, Is(message.SysFlagPrepared, nil))
	assert.True(t, Is(0, []byte("DELAY\x010\x02")))
	assert.False(t, Is(0, []byte("TIMER_DEL_UNIQKEY\x010")))
}
