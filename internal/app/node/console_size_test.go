package node_test

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/remoting"
)

// addReaders gives the topic T the groups from first to before end, each with an offset.
func (g guarded) addReaders(first, end int) {
	var configs []string
	for i := first; i < end; i++ {
		configs = append(configs, fmt.Sprintf(`{"groupName":"reader%03d"}`, i))
	}
	g.want(remoting.Success, "", remoting.UpdateAndCreateSubscriptionGroupList, "", `{"groupConfigList":[`+strings.Join(configs, ",")+`]}`)
	for i := first; i < end; i++ {
		g.want(remoting.Success, "", remoting.UpdateConsumerOffset, fmt.Sprintf("consumerGroup=reader%03d topic=T queueId=0 commitOffset=0", i), "")
	}
}

// pagedThrough follows the links that set a field, and returns what a pattern matches on each page.
func (g guarded) pagedThrough(first, field, pattern string) (counts []int, distinct int) {
	row, seen := regexp.MustCompile(pattern), make(map[string]bool)
	for link := []string{"", first}; link != nil; {
		page := g.visit(visit{"GET " + html.UnescapeString(link[1]), "", "", 200})
		rows := row.FindAllString(page, -1)
		for _, text := range rows {
			seen[text] = true
		}
		next := regexp.MustCompile(fmt.Sprintf(`href="./([^"]*%s=%d[^"]*)">Next page`, field, 50*(len(counts)+1)))
		counts, link = append(counts, len(rows)), next.FindStringSubmatch(page)
	}
	return counts, len(seen)
}

func TestConsole_LongListsHavePages(t *testing.T) {
	g := startGuarded(t, node.Config{})
	g.want(remoting.Success, "", remoting.UpdateAndCreateTopic,
		"topic=T defaultTopic=TBW102 readQueueNums=120 writeQueueNums=120 perm=6 topicFilterType=SINGLE_TAG topicSysFlag=0 order=false", "")
	sent := g.produce(control.Produce{Topic: "T", Body: []byte("x")})
	g.addReaders(0, 120)
	for _, c := range []struct{ page, field, row string }{
		{"topic?topic=T", "groups", `>reader\d+<`},
		{"topic?topic=T", "queues", `<td>\d+</td><td class="n">`},
		{"message?id=" + sent.MsgID, "after", `>reader\d+<`},
		{"reset?group=reader000&topic=T&target=end", "after", `<td>\d+</td><td class="n">`},
	} {
		if counts, distinct := g.pagedThrough(c.page, c.field, c.row); fmt.Sprint(counts) != "[50 50 20]" || distinct != 120 {
			t.Errorf("%s by %s: pages of %v rows, %d distinct", c.page, c.field, counts, distinct)
		}
	}
	g.visit(visit{"GET topic?topic=T&groups=x", "", "", 400})
}

func TestConsole_AMessageFetchesTheTableOfGroupsOnce(t *testing.T) {
	g := startGuarded(t, node.Config{})
	sent := g.produce(control.Produce{Topic: "T", Body: []byte("x")})
	allocations := func() float64 {
		return testing.AllocsPerRun(3, func() { g.visit(visit{"GET message?id=" + sent.MsgID, "", "", 200}) })
	}
	g.addReaders(0, 50)
	few := allocations()
	g.addReaders(50, 300)
	assert.AtMost(t, allocations(), 2*few, "allocations")
}

func TestMetrics_LeaveOutIdleTopicsOnRequest(t *testing.T) {
	g := startGuarded(t, node.Config{}, "metricsIdleSeconds=1")
	shown := func() bool {
		_, scraped := ask(g.HTTPAddr(), "/metrics")
		return strings.Contains(scraped, `topic="Quiet"`)
	}
	for range 2 {
		g.produce(control.Produce{Topic: "Quiet", Body: []byte("x")})
		await.Until(t, "the topic is shown", shown)
		await.Until(t, "the idle topic is left out", func() bool { return !shown() })
	}
}
