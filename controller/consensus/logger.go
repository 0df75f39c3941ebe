package consensus

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/sirupsen/logrus"
)

// logSink passes on raft's warnings, each at most once a minute: raft repeats them while a peer is down.
type logSink struct {
	log logrus.FieldLogger

	mu     sync.Mutex
	logged map[string]time.Time
}

func newLogger(log logrus.FieldLogger) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	logger.RegisterSink(&logSink{log: log, logged: make(map[string]time.Time)})
	return logger
}

// Accept implements hclog.SinkAdapter.
func (s *logSink) Accept(_ string, level hclog.Level, text string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if level < hclog.Warn || time.Since(s.logged[text]) < time.Minute {
		return
	}
	s.logged[text] = time.Now()
	fields := make(logrus.Fields)
	for i := 0; i+1 < len(args); i += 2 {
		fields[fmt.Sprint(args[i])] = fmt.Sprint(args[i+1])
	}
	s.log.WithFields(fields).Warn("raft: " + text)
}
