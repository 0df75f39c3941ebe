package web

import (
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/internal/model/finding"
)

const (
	// surveyFreshMs is how long pages share a survey, even one that timed out.
	surveyFreshMs = 5000
	// surveyReuseMs is how long the last complete survey stands in for those that time out.
	surveyReuseMs = 60_000
)

var slowSurvey = finding.Unchecked.Found("a server is slow to respond, so the findings on this page may be incomplete", "run wheelmq doctor")

// A surveyCache holds the findings of the cluster for all requests.
type surveyCache struct {
	mu                          sync.Mutex // guards the fields below
	list                        []finding.Finding
	timedOut                    bool
	freshUntilMs, usableUntilMs int64
	// Surveys overlap with each other and with changes, so they are numbered in the order in which they begin.
	begun, completed, expired uint64
}

// begin returns the number with which a new survey must be recorded.
func (c *surveyCache) begin() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begun++
	return c.begun
}

func (c *surveyCache) record(number uint64, list []finding.Finding, timedOut bool, nowMs int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if number < c.completed {
		return
	}
	if number > c.expired { // otherwise it may have missed a change, and the next page must survey again
		c.timedOut, c.freshUntilMs = timedOut, nowMs+surveyFreshMs
	}
	if !timedOut { // an interrupted survey reports healthy servers as unreachable
		c.list, c.usableUntilMs = list, nowMs+surveyReuseMs
		c.completed = number
	}
}

func (c *surveyCache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.freshUntilMs, c.expired = 0, c.begun
}

func (c *surveyCache) isFresh(nowMs int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return nowMs < c.freshUntilMs
}

// recent returns a copy of the last findings, with a warning if a survey has just timed out.
func (c *surveyCache) recent(nowMs int64) (list []finding.Finding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if nowMs < c.usableUntilMs {
		list = slices.Clone(c.list)
	}
	if c.timedOut && nowMs < c.freshUntilMs {
		list = finding.Arrange(append(list, slowSurvey))
	}
	return list
}
