package explorer

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/subscription"
	topics "github.com/wheelmq/wheelmq/broker/topic"
)

// notDrawn has the names that no table of the explorer sets, by the reason.
var notDrawn = map[string]string{
	"only the server writes it": "WMQ_DEDUP_NAME WMQ_SPREAD_BY WMQ_TIMER_NAME WMQ_TIMER_PAUSED WMQ_TIMER_RUN WMQ_TTL_EXPIRED WMQ_TTL_FROM " +
		"WMQ_BODY_COMPRESSION WMQ_UNVERIFIED",
	"it is a prefix or the name of an index":         "WMQ_DEDUP WMQ_TIMER_ WMQ_HIDDEN WMQ_ORPHANED",
	"the commands for lanes set it":                  "lane.of lane.name lane.state",
	"it does not change which messages a group gets": "queue.type cleanup.policy priority.factor lite.sub.client.max.event.cnt",
	"it holds answers in real time":                  "max.send.tps",
	"the model has no expiry of lite topics":         "lite.topic.expiration",
	"the model has no members of groups": "lane.idle paused.member. lite.sub.model lite.sub.client.quota " +
		"lite.sub.reset.offset.exclusive lite.sub.reset.offset.unsubscribe",
}

func TestExplorer_KnowsEveryPropertyAndAttribute(t *testing.T) {
	known := slices.Collect(maps.Keys(paces))
	for _, f := range slices.Concat(sendFeatures, consumerFeatures, eventFeatures) {
		m := message{traits: strings.Fields(f.sends)}
		known = slices.AppendSeq(known, maps.Keys(m.properties()))
		known = slices.AppendSeq(known, maps.Keys(attributesOf(strings.Fields(f.start), topicAttributes)))
		known = slices.AppendSeq(known, maps.Keys(attributesOf(strings.Fields(f.consumer+" "+f.consumers), groupAttributes)))
	}
	for _, names := range notDrawn {
		known = append(known, strings.Fields(names)...)
	}
	product := slices.AppendSeq(propertiesInSource(t), maps.Keys(topics.Attributes()))
	for _, name := range slices.AppendSeq(product, maps.Keys(subscription.Attributes())) {
		if !slices.Contains(known, name) {
			t.Errorf("the explorer does not know %s: give it a trait and a feature, or a reason in notDrawn", name)
		}
	}
}

func propertiesInSource(t *testing.T) (names []string) {
	root, literal := os.DirFS("../.."), regexp.MustCompile(`"(WMQ_[A-Z0-9_]+)"`)
	err := fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, err error) error {
		if path == "test" || path == "internal/misspelt" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(root, path)
		for _, match := range literal.FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
		return err
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("found %d properties: %v", len(names), err)
	}
	return names
}
