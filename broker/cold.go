package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/memory"
)

// assembleCold adds the service that reads from the disk for the handlers. The requests that wait in it use the
// earlier services.
func (b *Broker) assembleCold() error {
	o := b.opts
	reads, err := cold.New(cold.Options{
		Store: b.store, WireClock: o.WireClock, Log: o.Log.WithField("part", "cold"), Metrics: o.Metrics, Settings: coldSettings(o.Config),
	})
	if err != nil {
		return err
	}
	b.cold = reads
	b.coldAdmin = &processor.ColdAdmin{Cold: reads, Settings: b.settingsAdmin()}
	b.add(service{
		name: "cold", start: reads.Start, close: reads.Close,
		follow: func(_, c *config.Config) { reads.Set(coldSettings(c)) },
	})
	return nil
}

func coldSettings(c *config.Config) cold.Settings {
	groups, _ := c.GroupThresholds() // the configuration is checked
	return cold.Settings{
		ReadAhead: c.DataReadAheadEnable, Limit: c.ColdDataFlowControlEnable, Adapt: c.ColdCtrStrategyEnable,
		Margin: c.UsePIDColdCtrStrategy, Group: c.CgColdReadThreshold, Total: c.GlobalColdReadThreshold, Groups: groups,
	}
}

// coldBytes returns how much memory old log may take when it is read from the disk.
func coldBytes() int64 { return min(max(memory.Resident().Bytes/16, 16<<20), 1<<30) }

// cacheBytes returns the memory that the page cache shares with the heap, or 0 if the store has no disk.
func (b *Broker) cacheBytes() int64 {
	if b.opts.Memory != nil {
		return 0
	}
	return memory.Resident().Bytes
}

// memoryUse returns store.Options.MemoryUse. It ignores memoryLimit, because only a real limit gets the process killed.
func (b *Broker) memoryUse() func() (used, limit int64) {
	if b.opts.Memory == nil {
		return nil
	}
	limit := memory.Resident().Bytes
	return func() (int64, int64) { return memory.Used(), limit }
}

// farBytes implements store.Options.FarBytes. It lists the files, because the timer service appends while it holds its lock.
func (b *Broker) farBytes() (n int64) {
	for _, dir := range []string{"timer/delay/far", "timer/absolute/far"} {
		files, _ := b.opts.Memory.List(dir) // it cannot fail
		for _, f := range files {
			n += f.Size
		}
	}
	return n
}

// recentRatio is RocketMQ's accessMessageInMemoryMaxRatio.
const recentRatio = 40

// recentBytes returns the length of the log's tail whose messages count as recent. As in RocketMQ, that decides where a
// new group starts and which consumers go to a slave. It says nothing about what is in memory.
func recentBytes() int64 { return memory.Resident().Bytes / 100 * recentRatio }
