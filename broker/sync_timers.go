package broker

import (
	"encoding/json"
	"math"

	"github.com/wheelmq/wheelmq/broker/slavesync"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/remoting"
)

// timerParts returns what a replica copies for its timers and bulk jobs.
func (b *Broker) timerParts() []slavesync.Part {
	follow := func(decode func([]byte) (timer.Position, error)) func([]byte) error {
		return func(body []byte) error {
			p, err := decode(body)
			if err == nil {
				b.timer.Follow(p)
			}
			return err
		}
	}
	return []slavesync.Part{
		{
			Name: "timers", Progress: true, Code: remoting.GetTimerCheckPoint,
			Export: func() ([]byte, error) { return json.Marshal(b.timer.Position()) },
			Import: follow(timer.DecodePosition), ImportRocketMQ: follow(timer.RocketMQPosition),
		},
		{Name: "jobs", Progress: true, Version: b.jobs.Version, Export: b.jobs.Export, Import: b.jobs.Import},
	}
}

// timerCheckpoint returns where a RocketMQ slave resumes the timers if it is promoted.
func (b *Broker) timerCheckpoint() (readMs, queueOffset int64, err error) {
	if connected := b.store.Replicated() != math.MaxInt64; connected {
		b.timer.NoteRocketMQSlave()
	}
	p := b.timer.Position()
	return min(p.DelayMs, p.AbsoluteMs), p.QueueOffset, b.syncServer.AwaitReplicas()
}
