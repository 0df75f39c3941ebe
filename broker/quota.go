package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/admit/quota"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// assembleQuota creates the limits on sends.
func (b *Broker) assembleQuota() error {
	o, running := b.opts, tasks.New(b.opts.WireClock)
	b.quota = quota.New(quota.Options{Rates: b.rates, Topics: b.topics, Tasks: running, User: o.Sender, Log: o.Log.WithField("part", "quota")})
	follow := func(_, c *config.Config) {
		limits, _ := c.UserLimits() // the configuration is checked
		b.quota.SetUsers(limits)
	}
	start := func() {
		follow(nil, b.Config())
		b.quota.Start()
	}
	stop := func() error {
		defer b.quota.StopHolding()
		return running.Close()
	}
	b.add(service{name: "quota", start: start, close: stop, follow: follow})
	return nil
}
