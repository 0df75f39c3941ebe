package traffic

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

// ReadChanges records the values of what operators have changed after a time. It asks the master of a healthy group, and
// drops the readings if that has lost its role meanwhile.
func (t *Traffic) ReadChanges(master *group.Node, since time.Time) {
	t.tb.Helper()
	changed := make(map[history.Subject]bool)
	t.update(func(h *history.History) {
		for _, c := range h.Changes {
			if c.Acknowledged && c.Ended.After(since) {
				changed[c.Subject] = true
			}
		}
	})
	if len(changed) == 0 {
		return
	}
	c := wire.Dial(t.tb, master.Addr)
	defer c.Close()
	var readings []history.Reading
	var err error
	const atOnce = 16
	for subjects := range slices.Chunk(slices.Collect(maps.Keys(changed)), atOnce) {
		batch, errs := make([]history.Reading, len(subjects)), make([]error, len(subjects))
		var readers sync.WaitGroup
		for i, subject := range subjects {
			readers.Go(func() {
				r := history.Reading{Subject: subject, Began: time.Now()}
				r.Value, errs[i] = t.read(c, subject)
				r.Ended = time.Now()
				batch[i] = r
			})
		}
		readers.Wait()
		readings, err = append(readings, batch...), cmp.Or(err, errors.Join(errs...))
	}
	if _, deposed := master.LogEnd(); deposed != nil {
		t.tb.Logf("the readings of %s do not count: %v", master, deposed)
		return
	}
	require.NoError(t.tb, err, "read the changes on %s", master)
	t.update(func(h *history.History) { h.Readings = append(h.Readings, readings...) })
}

// read returns a subject's value, or "" if the broker does not have it.
func (t *Traffic) read(c *wire.Conn, s history.Subject) (value string, err error) {
	ask := func(code int32, header map[string]string) *wire.Frame {
		var answer *wire.Frame
		if answer, err = c.Do(t.tb.Context(), int(code), header, nil); err != nil {
			return &wire.Frame{}
		}
		return answer
	}
	queue := map[string]string{"topic": s.Name, "queueId": "0", "consumerGroup": s.Name, "setZeroIfNotFound": "false"}
	switch s.Kind {
	case topicKind:
		value = find(ask(wire.GetTopicConfig, map[string]string{"topic": s.Name, "lo": "true"}), `"readQueueNums":(\d+)`)
	case messagesKind:
		value = ask(wire.GetMaxOffset, queue).Ext["offset"]
	case offsetKind:
		value = ask(wire.QueryConsumerOffset, queue).Ext["offset"]
	case groupKind:
		// Asking for one group would create it.
		value = find(ask(remoting.GetAllSubscriptionGroupConfig, nil), fmt.Sprintf(`"groupName":%q.*?"retryMaxTimes":(\d+)`, s.Name))
	case userKind:
		value = find(ask(remoting.AuthGetUser, map[string]string{"username": s.Name}), `"userStatus":"(\w+)"`)
	case settingKind:
		value = find(ask(remoting.GetBrokerConfig, nil), `(?m)^`+s.Name+`=(.*)$`)
	}
	return strings.TrimSpace(value), err
}

// find returns the first group of a pattern in an answer's body.
func find(answer *wire.Frame, pattern string) string {
	if match := regexp.MustCompile(pattern).FindSubmatch(answer.Body); match != nil {
		return string(match[1])
	}
	return ""
}
