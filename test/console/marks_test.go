package console_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// texts returns the text of each element that a selector matches.
func (b *tab) texts(selector string) []string {
	return run(b, chromedp.Evaluate[[]string](fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.textContent)`, selector)))
}

func TestDueChart_HasAPanelForEachScale(t *testing.T) {
	s := newShop(t, "")
	s.trade()
	for _, language := range []string{"en", "zh"} {
		for _, width := range []int64{1400, 360} {
			s.display(width, "light")
			s.open("delays?lang=" + language).photograph(fmt.Sprint("panels-", language, "-", width))
			box := func(selector string) map[string]float64 {
				return run(s.tab, chromedp.Evaluate[map[string]float64](
					fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().toJSON()`, selector)))
			}
			scale := box(".due .scale")
			assert.AtLeast(t, scale["left"], box(".past svg")["right"], "the scale of the due messages stands between the panels")
			assert.AtMost(t, scale["right"], box(".due svg")["left"], "the scale of the due messages stands between the panels")
		}
	}
}

func TestTopics_MarksPermissionsAndUnreadableQueues(t *testing.T) {
	s := newShop(t, "")
	for _, fields := range []string{
		"topic=archive perm=4 readQueueNums=4 writeQueueNums=4",
		"topic=draining perm=6 readQueueNums=8 writeQueueNums=4",
		"topic=orders perm=6 readQueueNums=4 writeQueueNums=8",
	} {
		s.call(remoting.UpdateAndCreateTopic, "defaultTopic=TBW102 topicFilterType=SINGLE_TAG order=false %s", fields)
	}
	for language, want := range map[string][]string{"en": {"Read-only", "4 queues are not readable"}, "zh": {"仅可消费", "4 个队列不可读"}} {
		s.open("topics?lang=" + language).photograph("marks-" + language)
		assert.EqualSlices(t, s.texts("#topics .badge"), want)
	}
}

func TestConnections_OmitsTheClientsOwnProducerGroup(t *testing.T) {
	s := newShop(t, "")
	heartbeat := `{"clientID":"10.0.0.1@77","producerDataSet":[{"groupName":"CLIENT_INNER_PRODUCER"},{"groupName":"shop"}]}`
	brokers := require.Value(s.admin.Brokers(t.Context()))(t)
	require.Value(s.admin.Request(t.Context(), brokers[0].Addr, remoting.HeartBeat, nil, []byte(heartbeat)))(t)
	for _, language := range []string{"en", "zh"} {
		s.open("connections?lang=" + language).photograph("producers-" + language)
		assert.EqualSlices(t, s.texts("#connections td:last-child p"), []string{"shop"})
	}
}

func TestFindings_ShowCommandsAsCode(t *testing.T) {
	s := newShop(t, "")
	s.kill(order(1), 1)
	s.park(order(2), 1)
	for _, language := range []string{"en", "zh"} {
		s.open("?lang=" + language).photograph("commands-" + language)
		assert.EqualSlices(t, s.texts("[data-kind=parked] code"), []string{"wheelmq parked list", "wheelmq parked redrive --all"})
	}
}
