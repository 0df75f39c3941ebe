package quota

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker/internal/pace"
	"github.com/wheelmq/wheelmq/broker/internal/tasks"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
)

type alone struct{ pace.Directory }

func (alone) Alone(string) bool { return true }

type conn struct{ remoting.Conn }

func (conn) RemoteAddr() netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), 1) }

func TestAdmit_ARefusedSendCostsTheOtherLimitNothing(t *testing.T) {
	log, _ := test.NewNullLogger()
	now := clock.NewVirtual(1_000_000)
	running := tasks.New(now)
	t.Cleanup(func() { _ = running.Close() })
	var user string
	s := New(Options{
		Rates: pace.NewRates(pace.RatesOptions{Peers: alone{}, Tasks: running, Clock: now, Log: log}),
		Tasks: running, Log: log, User: func(*remoting.Exchange) []byte { return []byte(user) },
	})
	s.SetUsers(map[string]int64{"ann": 1, "bob": 1})
	// Each admitted send exhausts both its limits.
	for _, send := range []struct{ user, topic, refusedBy string }{
		{"ann", "T", ""},
		{"ann", "U", "user ann"},
		{"bob", "T", "topic T"},
		{"unlimited", "T", "topic T"},
		{"bob", "U", ""},
	} {
		user = send.user
		limit := s.Of(&topic.Config{TopicName: send.topic, Attributes: map[string]string{topic.MaxSendTPSAttribute: "1"}})
		ex := &remoting.Exchange{Conn: conn{}}
		err := s.Admit(ex, limit, 10)
		var refusal *remoting.Error
		refused := errors.As(err, &refusal) && refusal.Code == remoting.FlowControl && strings.HasPrefix(refusal.Remark, send.refusedBy)
		if want := send.refusedBy != ""; refused != want || (ex.Plan().Delay > 0) != want {
			t.Errorf("%+v: %v, held for %v", send, err, ex.Plan().Delay)
		}
	}
}
