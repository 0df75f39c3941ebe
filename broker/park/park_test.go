package park_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// door is an appender that records or refuses puts.
type door struct {
	put     []message.Record
	refuse  error
	maxBody int // 0: any
}

func (d *door) Put(rec *message.Record, _ appender.Origin, _ store.Completion) (store.PutResult, bool, error) {
	if d.refuse != nil {
		return store.PutResult{}, false, d.refuse
	}
	if d.maxBody > 0 && len(rec.Body) > d.maxBody {
		return store.PutResult{}, false, appender.Refusal(store.PutResult{Status: store.MessageIllegal})
	}
	d.put = append(d.put, *rec)
	return store.PutResult{}, false, nil
}

func newService(t *testing.T, d *door, registry *health.Registry) *park.Service {
	t.Helper()
	differences := rig.Made(difference.NewSet(""))
	return rig.Made(park.New(park.Options{
		Appender: d, Log: testlog.Quiet(), Metrics: prometheus.NewRegistry(), Health: registry, Differences: differences,
		QueueLength: func() int64 { return int64(len(d.put)) },
	}))
}

func TestPark_KeepsTheMessageAndSaysWhy(t *testing.T) {
	t.Parallel()
	var d door
	registry := health.NewRegistry()
	s := newService(t, &d, registry)
	require.Equal(t, registry.Report().State, health.Up, "before")
	rec := message.Record{Topic: "T", QueueID: 3, Body: []byte("body"), ReconsumeTimes: 2,
		Properties: message.PropertyAppend(nil, message.PropertyTags, "A")}
	require.NoError(t, s.Park(&rec, "schedule", "no such topic"))
	got := d.put[0]
	if got.Topic != message.TopicParked || got.QueueID != 0 || string(got.Body) != "body" || got.ReconsumeTimes != 2 {
		t.Errorf("parked %+v", got)
	}
	for key, want := range map[string]string{
		message.PropertyTags: "A", park.PropertyReason: "no such topic", park.PropertyService: "schedule",
		park.PropertyTopic: "T", park.PropertyQueueID: "3",
	} {
		v, _ := message.PropertyGet(got.Properties, key)
		assert.Equal(t, string(v), want, key)
	}
	assert.Equal(t, rec.Topic, "T", "the caller's record was changed")
	if result := registry.Report().Parts["parked"]; result.State != health.Degraded || !strings.Contains(result.Reason, "1 message is parked") {
		t.Errorf("health says %+v", result)
	}
}

func TestPark_RefusedNow_IsReported(t *testing.T) {
	t.Parallel()
	refusal := errors.New("busy")
	s := newService(t, &door{refuse: refusal}, nil)
	assert.ErrorIs(t, s.Park(&message.Record{Topic: "T"}, "schedule", "x"), refusal, "want the refusal")
}

func TestPark_LeavesFullPropertiesAlone(t *testing.T) {
	t.Parallel()
	var d door
	props := message.PropertyAppend(nil, "K", strings.Repeat("v", message.MaxPropertiesLength-10))
	require.NoError(t, newService(t, &d, nil).Park(&message.Record{Topic: "T", Properties: props}, "schedule", "x"))
	assert.Equal(t, string(d.put[0].Properties), string(props), "the message's own properties were cut")
}

func TestPark_FullPropertiesCannotNameAnotherTopic(t *testing.T) {
	t.Parallel()
	var d door
	props := message.PropertyAppend([]byte("PARK_TOPIC\x01U\x02REAL_TOPIC\x01U"), "K", strings.Repeat("v", message.MaxPropertiesLength-40))
	require.NoError(t, newService(t, &d, nil).Park(&message.Record{Topic: "T", Properties: props}, "schedule", "x"))
	assert.False(t, strings.Contains(string(d.put[0].Properties), "U"), "a redrive would go to U")
}

func TestPark_WhatCannotBeStored_LeavesANote(t *testing.T) {
	t.Parallel()
	d := door{maxBody: 1000}
	props := message.PropertyAppend(nil, message.PropertySource, "1:77:0")
	rec := message.Record{Topic: "T", Body: make([]byte, 2000), Properties: message.PropertyAppend(props, "K", "v")}
	require.NoError(t, newService(t, &d, nil).Park(&rec, "schedule", "too large"))
	got := d.put[0]
	for key, want := range map[string]string{message.PropertySource: "1:77:0", park.PropertyTopic: "T", park.PropertyReason: "too large"} {
		v, _ := message.PropertyGet(got.Properties, key)
		assert.Equal(t, string(v), want, key)
	}
	assert.Equal(t, got.Topic, message.TopicParked)
	assert.NotEqual(t, len(got.Body), 0)
}
