package timer

import (
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/timer/repeat"
)

// maxNotedRules bounds the memory of ruleNotes.
const maxNotedRules = 1000

// ruleNotes logs how the rule of a series was read where its author may have meant something else. Programs send the
// same rule again and again, so each note is logged once.
type ruleNotes struct {
	mu    sync.Mutex
	noted map[[2]string]bool
}

func (n *ruleNotes) log(log logrus.FieldLogger, topic string, rule repeat.Rule, note string) {
	if note != "" && log != nil && n.isNew(rule.String(), note) {
		log.WithFields(logrus.Fields{"topic": topic, "rule": rule.String()}).Warn(note)
	}
}

func (n *ruleNotes) isNew(rule, note string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	key := [2]string{rule, note}
	if n.noted[key] {
		return false
	}
	if n.noted == nil || len(n.noted) == maxNotedRules {
		n.noted = map[[2]string]bool{}
	}
	n.noted[key] = true
	return true
}
