package explorer

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
)

// traits are the words that vary a step.
type traits []string

// has reports whether one of the words is among the traits.
func (t traits) has(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(t, word) })
}

func (t traits) without(words ...string) traits {
	return slices.DeleteFunc(slices.Clone(t), func(word string) bool { return slices.Contains(words, word) })
}

// A step is valid after any other steps, so that a history can shrink. Its action skips it if it makes no sense.
type step struct {
	action action
	traits
	number int    // names what the step creates
	seed   uint64 // for the action's own choices
}

type action func(*world)

// A feature adds to what a history draws from.
type feature struct {
	start     string // traits of the cluster and its topic
	sends     string // traits that a send may have
	consumer  string // the traits of one more group
	consumers string // traits that any group may have
	actions   []action
	once      []action // that are costly or undo much
}

var sendFeatures = []feature{
	{sends: "level"},
	{sends: "timer far spread", actions: []action{recall, movePending}},
	{sends: "absolute", actions: []action{recall, cancelByMarker}},
	{sends: "timer far key key cancel", actions: []action{pauseTimer, resumeTimer, deletePending}},
	{sends: "timer key series until skip keep", actions: []action{pauseTimer, resumeTimer}},
	{sends: "transaction", actions: []action{commit, commit, rollBack}},
	{sends: "ttl", consumers: "expired.to.dlq"},
	{start: "message.ttl", consumers: "expired.to.dlq"},
	{sends: "dedup dedup"},
	{start: "dedup.retries", actions: []action{repeatSend}},
	{sends: "ordered priority", consumers: "ordered"},
	{sends: "http", actions: []action{sendBatch}},
	{start: "LITE", sends: "lite lite", consumer: "lite"},
	{sends: "light light", consumer: "pull light"},
	{sends: "light light", consumer: "pop light"},
}

var consumerFeatures = []feature{
	{consumer: "pull"},
	{consumer: "pull", consumers: "filtered"},
	{consumer: "pop", consumers: "filtered"},
	{consumer: "pop ordered"},
	{consumer: "http", consumers: "ordered mixed"},
	{consumer: "grpc", consumers: "ordered filtered"},
}

var eventFeatures = []feature{
	{start: "disk", once: []action{kill, restart}},
	{start: "disk", once: []action{kill, restore}},
	{start: "disk bucket", once: []action{loseDisk, loseDisk}},
	{start: "disk slave", once: []action{failOver, failOver}},
	{start: "two"},
	{start: "two", once: []action{drain, drain}},
	{once: []action{grow, drain, drain}},
	{once: []action{exportAndImport}},
	{start: "reserve.time", once: []action{purge}},
	{start: "short-log", sends: "far", actions: []action{expireLog}},
	{actions: []action{redrive}, once: []action{makeTopicAnew}},
	{once: []action{resize, resize, purge}},
	{sends: "timer far", actions: []action{cancelByJob, moveByJob, undoJob, undoJob}},
	{actions: []action{receiveAndFail, receiveAndFail, skip, skip, resendLetters, resendLetters}},
	{actions: []action{paceGroup}},
	{sends: "lane lane", actions: []action{openLane, openLane, closeLane}},
	{sends: "lane lane", actions: []action{openLane, openLane, closeLane, receiveAndFail, resendLetters}},
}

var commonActions = []action{
	send, send, send, send, send, send, advance, advance, advance, receive, receiveAndFail, receiveAndFail, acknowledge, askWhy, askLag,
}

const stepsOfHistory = 70

// draw gives a history only a few features, so that these meet often.
func draw(seed uint64) (steps []step) {
	r := rand.New(rand.NewPCG(seed, 0))
	features := slices.Concat(someOf(r, sendFeatures, 4), someOf(r, consumerFeatures, 2), someOf(r, eventFeatures, 3))
	all := feature{actions: slices.Clone(commonActions)}
	for _, f := range features {
		all.start += " " + f.start
		all.sends += " " + f.sends
		all.consumers += " " + f.consumers
		all.actions = append(all.actions, f.actions...)
		all.once = append(all.once, f.once...)
	}
	add := func(a action, always, sometimes string) {
		words := slices.DeleteFunc(strings.Fields(sometimes), func(string) bool { return r.IntN(3) > 0 })
		words = append(words, strings.Fields(always)...)
		slices.Sort(words)
		steps = append(steps, step{action: a, traits: slices.Compact(words), number: len(steps), seed: r.Uint64()})
	}
	add(start, all.start, "")
	for _, f := range features {
		if f.consumer != "" {
			add(createGroup, f.consumer, all.consumers)
		}
	}
	actions := lists.Of(stepsOfHistory, func(int) action { return all.actions[r.IntN(len(all.actions))] })
	for _, a := range all.once {
		actions = slices.Insert(actions, len(actions)-r.IntN(len(actions)*3/4), a)
	}
	for _, a := range actions {
		add(a, "", all.sends)
	}
	return steps
}

func someOf(r *rand.Rand, list []feature, n int) (some []feature) {
	return lists.Map(r.Perm(len(list))[:n], func(i int) feature { return list[i] })
}
