package lane

import (
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestAttributes_BoundsAndSpellings(t *testing.T) {
	for text, valid := range map[string]bool{" 0 ": true, "0s": true, "999ms": false, "1s": true, "365d": true, "8761h": false, "x": false} {
		_, err := ParseIdle(text)
		assert.Equal(t, err == nil, valid, text)
	}
	for idle, want := range map[time.Duration]string{0: "", 10 * time.Second: "10s", 10 * time.Minute: "10m", time.Hour: "1h"} {
		assert.Equal(t, FormatIdle(idle), want)
	}
	assert.NoError(t, CheckState(" OPEN "))
	assert.NoError(t, CheckName(strings.Repeat("x", 64)))
	assert.Error(t, CheckName(strings.Repeat("x", 65)))
	typed := map[string]string{AttributeOf: " G ", AttributeName: " a ", AttributeState: " CLOSED "}
	assert.Equal(t, Of(typed), Declaration{Base: "G", Name: "a", Closed: true})
	assert.True(t, Opens(map[string]string{"-lane.state": ""}))
	assert.False(t, Opens(map[string]string{"-lane.state": "", "-lane.of": ""}))
	assert.False(t, Opens(map[string]string{"+lane.state": " CLOSED "}))
	assert.False(t, Opens(map[string]string{"+lane.idle": "1h"}))
}

func TestStatus_AddsUpInEitherOrder(t *testing.T) {
	for lesser, state := range map[string]string{Closed: Closing, Closing: Open} {
		a := Status{State: lesser, Former: true, NoBase: true, NoTopic: true, Members: 1, AbsentMs: 5, Waiting: 1, Retries: 2, HandedOver: 3}
		b := Status{State: state, More: true, Members: 2, AbsentMs: 4, Waiting: 10, Retries: 20, HandedOver: 30}
		for sum, other := range map[Status]Status{a: b, b: a} {
			sum.Add(other)
			assert.Equal(t, sum, Status{State: state, More: true, Members: 2, AbsentMs: 5, Waiting: 11, Retries: 22, HandedOver: 33})
		}
		assert.Equal(t, a.Warning(), "", "only an open lane needs its base")
		assert.Equal(t, a.Busy() == nil, lesser == Closed)
	}
}
