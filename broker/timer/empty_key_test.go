package timer

import (
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/message"
)

func TestAdmit_AcceptsAnEmptyKeyAndWarnsOnceForEachTopic(t *testing.T) {
	t.Parallel()
	log, logged := test.NewNullLogger()
	a := NewAdmission(AdmissionOptions{Log: log})
	for _, send := range []struct {
		topic, props string
		warnings     int
	}{
		{"A", "KEYS\x01k\x02", 0},
		{"A", "WMQ_TIMER_KEY\x01\x02KEYS\x01k\x02", 1},
		{"A", "WMQ_TIMER_KEY\x01\x02", 1},
		{"B", "KEYS\x01k\x02WMQ_TIMER_KEY\x01", 2},
	} {
		err := a.Admit(&message.Record{Topic: send.topic, Properties: []byte(send.props)})
		if got := len(logged.AllEntries()); err != nil || got != send.warnings {
			t.Errorf("%q: %d warnings, want %d; %v", send.props, got, send.warnings, err)
		}
	}
}
