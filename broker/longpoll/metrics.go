package longpoll

import (
	"fmt"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/metrics"
)

func (s *Service) register() error {
	if s.opts.Health != nil {
		s.opts.Health.Register("longpoll", s.check)
	}
	return metrics.Register(s.opts.Metrics, "longpoll",
		metrics.Gauge("wheelmq_longpoll_waiters", "Long polls waiting for a message.", s.Waiting),
		metrics.Counter("wheelmq_longpoll_woken_total", "Long polls woken by a new message.", s.counterOf(Arrived)),
		metrics.Counter("wheelmq_longpoll_timed_out_total", "Long polls that timed out.", s.counterOf(TimedOut)),
		metrics.Counter("wheelmq_longpoll_dropped_total", "Long polls whose connection closed.", s.counterOf(Gone)),
	)
}

// counterOf returns a function that counts the parked waiters that were resumed for a reason.
func (s *Service) counterOf(reason Reason) func() int64 {
	return func() (sum int64) {
		s.eachShard(func(sh *shard) { sum += sh.resumed[reason] })
		return sum
	}
}

func (s *Service) check() health.Result {
	if s.Full() {
		return health.Result{State: health.Degraded, Reason: fmt.Sprintf(
			"%s held, which is the limit; further pulls are answered without waiting",
			plural.Count(s.Waiting(), "pull is|pulls are"))}
	}
	return health.Result{State: health.Up}
}
