// Package handover lets a server's own requests wait for a planned change of master. A broker marks the rejections that the
// change causes. Such a request has had no effect, so its sender can retry it safely.
package handover

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	field        = "wheelmqHandOver"
	retryPauseMs = 20
)

// RemoteMasterField is the field of a standby's registration that names its master at another site. In a request for the
// cluster's brokers, it asks to include such masters.
const RemoteMasterField = "wheelmqRemoteMaster"

// LoopbackField is the field of a registration that holds the broker's address for clients on the name server's machine.
const LoopbackField = "wheelmqLoopbackAddr"

// PublishedField is the field of a registration that holds the broker's address for clients outside the name server's container
// networks. A name server that supports it repeats it in the response.
const PublishedField = "wheelmqPublishedAddr"

// OnlyBrokerField limits the deletion of a topic in a name server to the broker group that it names.
const OnlyBrokerField = "wheelmqBrokerName"

// Patience returns how long a request waits for a hand-over. It leaves a third of the clients' default timeout for a retry.
func Patience() time.Duration { return calllimit.Of(2 * time.Second) }

// Mark marks a rejection.
func Mark(reply *remoting.Reply) { reply.Ext.Bool(field, true) }

// Marked reports whether a response is a marked rejection.
func Marked(response *remoting.Command) bool {
	if response.Code == remoting.Success {
		return false
	}
	_, marked := response.Ext.Get(field)
	return marked
}

// A Retry paces the attempts of one request. The zero value is ready.
type Retry struct{ untilMs int64 }

// Wait pauses after a marked rejection, and reports whether another attempt should follow.
func (r *Retry) Wait(ctx context.Context, wire clock.Clock) bool {
	nowMs := wire.NowMillis()
	if r.untilMs == 0 {
		r.untilMs = nowMs + Patience().Milliseconds()
	}
	return nowMs < r.untilMs && tasks.Wait(ctx, wire, nowMs+retryPauseMs, nil)
}
