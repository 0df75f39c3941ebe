package replay

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/wire"
)

// liteFixture returns the server of both recordings of lite topics.
func liteFixture() fixture {
	f := fixture{
		name: "lite-java-5.2.0", official: true, broker: "a",
		topics: []wire.Topic{topic("%DLQ%deadLetter_mrti_g", "NORMAL")}, groups: []wire.Group{{Name: "deadLetter_mrti_plain", RetryMax: 16}},
		complete: completeLite,
	}
	for parent, attributes := range map[string]map[string]string{
		"order_mrti": {}, "offsets_mrti": {}, "deadLetter_mrti": {}, "slow_mrz0": {}, "exclusive_mrti": {"+lite.sub.model": "Exclusive"},
		"wildcard_mrti": {"+lite.sub.wildcard": "true"}, "refusals_mrti": {"+lite.sub.client.quota": "2"},
	} {
		attributes["+lite.bind.topic"] = parent
		f.topics = append(f.topics, topic(parent, "LITE"))
		f.groups = append(f.groups, wire.Group{
			Name: parent + "_g", RetryMax: 2, Orderly: true, Attributes: attributes,
			RetryPolicy: map[string]any{"type": "CUSTOMIZED", "customizedRetryPolicy": map[string]any{"next": []int{200, 200, 200}}},
		})
	}
	return f
}

// What the recording of the Java client does not say, by call.
var (
	// otherConsumers are the calls of a step's second consumer.
	otherConsumers = []int{142, 153, 157, 158, 215, 230, 231}
	// evictedStream is the telemetry of the first exclusive consumer, which has the notice but no settings.
	evictedStream, evictedSubscribes = 131, 135
	// overtakenPoll was answered by the broker before a send that ended earlier at the client.
	overtakenPoll = 14
)

// completeLite adds what this recording leaves out: each call's headers and end. It drops polls without a response.
func completeLite(recorded []*event) (events []*event) {
	first, last := make(map[int]*event), make(map[int]*event)
	for _, e := range recorded {
		first[e.Call], last[e.Call] = cmp.Or(first[e.Call], e), e
	}
	for _, e := range recorded {
		if e.Call == overtakenPoll {
			e.Ms = first[e.Call].Ms
		}
	}
	first[evictedStream] = &event{Ms: first[evictedSubscribes].Ms - 1, Step: "exclusive", Call: evictedStream, RPC: "Telemetry"}
	recorded = append(recorded, first[evictedStream])
	slices.SortStableFunc(recorded, func(a, b *event) int { return cmp.Compare(a.Ms, b.Ms) })
	for _, e := range recorded {
		if last[e.Call].From == "client" {
			continue
		}
		if e == first[e.Call] {
			id := fmt.Sprint(e.Step, slices.Contains(otherConsumers, e.Call))
			events = append(events, &event{Ms: e.Ms, Step: e.Step, Call: e.Call, RPC: e.RPC, Headers: map[string]string{"x-mq-client-id": id}})
		}
		if e.Message != nil {
			events = append(events, e)
		}
		if e == last[e.Call] && e.RPC != "Telemetry" {
			events = append(events, &event{Ms: e.Ms, Call: e.Call, From: "server", End: "OK"})
		}
	}
	return events
}

// announceEvicted sends the settings that the recording lacks.
func announceEvicted(t *testing.T, s *stream) {
	settings := bare.Consumer("exclusive_mrti_g", "exclusive_mrti")
	settings.ClientType = v2.ClientType_LITE_PUSH_CONSUMER.Enum()
	require.NoError(t, s.SendMsg(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}))
	answer := s.next(false)
	require.Equal(t, answer.outcome(), "OK", answer)
}
