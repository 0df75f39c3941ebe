package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestTimersCount_AnUnreadableMessageHasNoDate(t *testing.T) {
	assert.Equal(t, countLabel(control.PendingCount{Messages: 1}, false), "(unreadable)", "its topic")
}
