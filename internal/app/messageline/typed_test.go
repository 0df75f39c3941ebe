package messageline

import (
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestCheckTyped_NamesThePropertyThatWasMeant(t *testing.T) {
	for typed, meant := range map[string]string{
		"wmq_timer_key": "WMQ_TIMER_KEY", "WMQ_TIMERKEY": "WMQ_TIMER_KEY", "WMQ-TIMER-KEY": "WMQ_TIMER_KEY",
		"wmqTimerKey": "WMQ_TIMER_KEY", "wmq.repeat.untl": "WMQ_REPEAT_UNTIL", "WMQ_REPAET": "WMQ_REPEAT", "WMQ-REPAET": "WMQ_REPEAT",
		"WMQ_TLL": "WMQ_TTL", "wmq_tll": "WMQ_TTL", "WMQTTL": "WMQ_TTL", "WMQ_TTL ": "WMQ_TTL", "WMQ_SPRED": "WMQ_SPREAD",
		"WMQ_LNAE": "WMQ_LANE", "WMQ_DEUDP_KEY": "WMQ_DEDUP_KEY", "wmq_repeat_count": "WMQ_REPEAT_COUNT",
		"WMQ_CANCEL": "WMQ_TIMER_CANCEL", "WMQ_DELAY": "TIMER_DELAY_MS", "WMQ_EXPIRE": "WMQ_TTL", "WMQ_EXPIRES": "WMQ_TTL",
		"WMQ_EXPIRY": "WMQ_TTL", "WMQ_LANE_NAME": "WMQ_LANE", "WMQ_TIMER_KEEPS": "WMQ_TIMER_KEEP",
		"WMQ_REPEAT_TIME": "WMQ_REPEAT_TIMES", "WMQ_REPEAT_MISS": "WMQ_REPEAT_MISSED",
	} {
		assert.ErrorContains(t, CheckTyped("", map[string]string{typed: "x"}), "only "+strconv.Quote(meant), typed)
	}
}

func TestCheckTyped_AllowsOtherProperties(t *testing.T) {
	for _, names := range []string{
		"WMQ_TIMER_KEY WMQ_TIMER_CANCEL WMQ_REPEAT WMQ_REPEAT_UNTIL WMQ_REPEAT_TIMES WMQ_REPEAT_MISSED",
		"WMQ_TTL WMQ_SPREAD WMQ_LANE WMQ_DEDUP_KEY",
		// The server writes these.
		"WMQ_TIMER_NAME WMQ_TIMER_RUN WMQ_TIMER_PAUSED WMQ_SPREAD_BY WMQ_TTL_FROM WMQ_TTL_EXPIRED WMQ_DEDUP_NAME",
		"WMQ_BODY_COMPRESSION __WMQ_DUE __WMQ_PLAN __WMQ_DEDUP",
		// These belong to applications.
		"WMQ_URL WMQ_LNXE WMQ_TAG WMQ_NAME WMQ_ZONE WMQ_THREAD WMQ_REPORT WMQ_CUSTOMER WMQ wmq-trace RMQ_TTL MQ_TTL TTL region",
	} {
		for name := range strings.FieldsSeq(names) {
			assert.NoError(t, CheckTyped("", map[string]string{name: "x"}))
		}
	}
}
