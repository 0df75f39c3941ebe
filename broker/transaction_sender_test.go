package broker_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

// Each case sends one half message and returns the producer that must get its checks. other is a member of the
// group on host 1.
var checkTargets = map[string]func(l *lab, other *producer) *producer{
	"connected": func(l *lab, _ *producer) *producer { return l.connect("P", 1).join("sender").sendHalf() },
	"same client ID as another": func(l *lab, _ *producer) *producer {
		return l.connect("P", 1).join("other").sendHalf()
	},
	"before its first heartbeat": func(l *lab, _ *producer) *producer { return l.connect("P", 1).sendHalf() },
	"reconnected": func(l *lab, _ *producer) *producer {
		l.connect("P", 1).sendHalf().join("sender").leave()
		return l.connect("P", 2).join("sender")
	},
	"after a broker restart": func(l *lab, other *producer) *producer {
		l.connect("P", 2).join("sender").sendHalf()
		l.close()
		l.open(startMs)
		other.join("other")
		return l.connect("P", 2).join("sender")
	},
	"among many short-lived senders": func(l *lab, _ *producer) *producer {
		sender := l.connect("P", 1).sendHalf()
		for i := range 600 {
			p := l.connect("P", 1)
			p.rollback(p.prepare("T", strconv.Itoa(i)))
			p.leave()
		}
		return sender
	},
	"disconnected": func(l *lab, other *producer) *producer {
		l.connect("P", 2).join("sender").sendHalf().leave()
		return other
	},
	"unregistered but connected": func(l *lab, other *producer) *producer {
		var ext remoting.ExtWriter
		remoting.EncodeHeader(&ext, &remoting.UnregisterClientRequest{ClientID: "sender", ProducerGroup: "P"})
		l.connect("P", 1).sendHalf().do(remoting.UnregisterClient, &ext, nil)
		return other
	},
	"never registers": func(l *lab, other *producer) *producer {
		l.connect("P", 2).sendHalf()
		l.wireClock.(*clock.Virtual).Set(startMs + 60_000)
		return other
	},
}

func (p *producer) sendHalf() *producer {
	p.prepare("T", "K")
	return p
}

func TestTransaction_ChecksGoToTheSender(t *testing.T) {
	t.Parallel()
	for name, arrange := range checkTargets {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.wireClock = clock.NewVirtual(startMs)
			l.open(startMs)
			defer l.close()
			target := arrange(l, l.connect("P", 1).join("other"))
			l.advance(96 * time.Second)
			assert.Equal(t, len(target.questions()), 4, "the producer got n checks")
		})
	}
}
