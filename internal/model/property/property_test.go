package property_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

const (
	delays  = " TIMER_DELAY_SEC TIMER_DELAY_MS TIMER_DELIVER_MS "
	dueTime = delays + "TIMER_OUT_MS TIMER_ROLL_TIMES TIMER_ROLL_LABEL __WMQ_DUE "
	pending = dueTime + "TIMER_ENQUEUE_MS TIMER_DEQUEUE_MS REAL_TOPIC REAL_QID "
	stay    = " __WMQ_DUE __WMQ_SRC __WMQ_SUP __WMQ_JOB __WMQ_WALL "
	marks   = stay + "__WMQ_PLAN __WMQ_DEDUP __WMQ_FOR "
	parked  = " PARK_TOPIC PARK_QID PARK_REASON PARK_SERVICE PARK_CARRIED "
	place   = pending + marks + "DELAY RETRY_TOPIC ORIGIN_GROUP POP_CK TRAN_MSG WMQ_READ_FROM "
	history = place + "1ST_POP_TIME __STARTDELIVERTIME RECONSUME_TIME MAX_RECONSUME_TIMES WMQ_TTL_FROM WMQ_TTL_EXPIRED "
	checks  = " __transactionId__ TRANSACTION_CHECK_TIMES TRAN_PREPARED_QUEUE_OFFSET "
	named   = " WMQ_TIMER_KEY WMQ_TIMER_CANCEL WMQ_TIMER_KEEP WMQ_TIMER_KYE WMQ_REPEAT WMQ_REPEATS WMQ_REPEAT_UNTIL WMQ_REPEAT_TIMES WMQ_REPEAT_MISSED "
	digest  = delays + named + `DELAY TAGS KEYS CLUSTER ORIGIN_MESSAGE_ID __WMQ_DEDUP __STARTDELIVERTIME TIMER_DEL_UNIQKEY WMQ_SPREAD WMQ_TTL
		WMQ_LANE __SHARDINGKEY _SYS_MSG_PRIORITY_ __LITE_TOPIC INNER_MULTI_DISPATCH REPLY_TO_CLIENT CORRELATION_ID `
)

// lost is the table by columns. Consumers and stores rely on these cells; a new property needs no entry.
var lost = map[property.Copy]string{
	property.Level:           delays + "DELAY REAL_TOPIC REAL_QID __WMQ_DUE __WMQ_WALL",
	property.Timer:           pending,
	property.Named:           named + "WMQ_TIMER_NAME WMQ_TIMER_RUN WMQ_TIMER_PAUSED __WMQ_PLAN",
	property.Reschedule:      dueTime + "__WMQ_JOB __WMQ_SUP",
	property.Due:             stay + "__WMQ_PLAN",
	property.Half:            checks + "REAL_TOPIC REAL_QID",
	property.Commit:          "REAL_TOPIC REAL_QID",
	property.Retry:           delays + marks + "DELAY RETRY_TOPIC WMQ_READ_FROM",
	property.PopRetry:        stay + "RETRY_TOPIC ORIGIN_GROUP WMQ_READ_FROM",
	property.MoveRetry:       pending + "RETRY_TOPIC ORIGIN_GROUP DELAY __WMQ_SRC __WMQ_JOB",
	property.Resend:          history,
	property.Redrive:         parked + named + "__WMQ_JOB WMQ_TTL_FROM WMQ_TTL_EXPIRED WMQ_SPREAD",
	property.HandOver:        place + "INNER_MULTI_DISPATCH INNER_MULTI_QUEUE_OFFSET",
	property.Transfer:        pending + stay,
	property.TransferLetter:  "__WMQ_JOB __WMQ_SRC PARK_CARRIED",
	property.ToRocketMQ:      dueTime + stay + "TIMER_ENQUEUE_MS TIMER_DEQUEUE_MS TIMER_DEL_UNIQKEY __WMQ_PLAN",
	property.ImportElsewhere: "INNER_MULTI_DISPATCH",
	property.Import: history + parked + checks + `PGROUP CHECK_IMMUNITY_TIME_IN_SECONDS ORIGIN_MESSAGE_ID MSG_REGION TRACE_ON CLUSTER
		TIMER_DEL_UNIQKEY INNER_MULTI_QUEUE_OFFSET WMQ_SPREAD_BY`,
}

func TestTable_KeepsItsCells(t *testing.T) {
	all := digest + "a UNIQ_KEY PARK_LOT WMQ_UNVERIFIED WMQ_DEDUP_KEY WMQ_DEDUP_NAME " + strings.Join(slices.Collect(maps.Values(lost)), " ")
	for name := range strings.FieldsSeq(all) {
		among := func(list string) bool { return slices.Contains(strings.Fields(list), name) }
		for kind, list := range lost {
			assert.Equal(t, kind.Drops([]byte(name)), among(list), "%s drops %s", kind, name)
		}
		assert.Equal(t, property.Of([]byte(name)).Has(property.Identifies), among(digest), "the digest has %s", name)
	}
}
