package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestMetrics_OfADeletedTopicAreRemoved(t *testing.T) {
	l := labWithT(t)
	families := func() (names []string) {
		for _, family := range require.Value(l.metrics.(prometheus.Gatherer).Gather())(t) {
			if strings.Contains(family.String(), `"Gone"`) {
				names = append(names, family.GetName())
			}
		}
		return names
	}
	l.sendTimer("Gone", "m", "DELAY", "1")
	l.sendTimer("Gone", "m", "DELAY", "18")
	l.sendTimer("Gone", "m", "TIMER_DELAY_SEC", "1")
	l.sendTimer("Gone", "m", "TIMER_DELAY_SEC", "3600")
	p := l.produce("P")
	p.commit(p.prepare("Gone", "m"))
	l.advance(time.Minute)

	var header remoting.ExtWriter
	header.String("topic", "Gone")
	l.call(remoting.DeleteTopicInBroker, &header, nil)
	assert.Contains(t, fmt.Sprint(families()), "rocketmq_timing_messages", "a timer is still pending")
	l.advance(3 * time.Hour)
	assert.EqualSlices(t, families(), nil)
}
