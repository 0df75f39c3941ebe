package broker

import "github.com/wheelmq/wheelmq/broker/watchdog"

func (b *Broker) assembleWatchdog() (err error) {
	o := b.opts
	var watched []watchdog.Watched
	for _, s := range b.services {
		if s.delays != nil {
			watched = append(watched, watchdog.Watched{Name: s.name, Service: s.delays})
		}
	}
	b.watchdog, err = watchdog.New(watchdog.Options{
		WireClock: o.WireClock, ThresholdMs: o.Config.DelayOverdueThreshold, Services: watched,
		Log: o.Log.WithField("part", "watchdog"), Metrics: o.Metrics, Health: o.Health, AwaitedRecord: b.store.AwaitedRecord,
	})
	b.add(service{name: "watchdog", start: b.watchdog.Start, close: b.watchdog.Close})
	return err
}

// hangs returns a getter, because the watchdog is created after the services.
func (b *Broker) hangs(service string) func() bool {
	return func() bool { return b.watchdog != nil && b.watchdog.Hangs(service) }
}

// overdueCause returns why the messages of a delay service are late, or "".
func (b *Broker) overdueCause(service string) string { return b.watchdog.Cause(service) }
