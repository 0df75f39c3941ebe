package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/control"
)

func TestTimersCount_AnUnreadableMessageHasNoDate(t *testing.T) {
	if got := countLabel(control.PendingCount{Messages: 1}, false); got != "(unreadable)" {
		t.Errorf("its topic is %q", got)
	}
}
