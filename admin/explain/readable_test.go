package explain

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// inferredFor explains a message that the offsets of the groups have passed.
func inferredFor(groups ...Group) Explanation {
	x := explainer{h: historyOf(nil)}
	for _, g := range groups {
		g.State, g.inferred = Consumed, true
		g.Says = g.sentence(true)
		x.e.Groups = append(x.e.Groups, g)
	}
	x.conclude()
	return x.e
}

func TestForPeople(t *testing.T) {
	t.Run("the widest caveat becomes the note", func(t *testing.T) {
		e := inferredFor(Group{Group: "a", unknownFilter: true}, Group{retries: 1})
		e.Story = []Explanation{inferredFor(Group{Group: "b"})}
		got, note := e.ForPeople()
		assert.Equal(t, note, filterNote)
		assert.Equal(t, got.Sentence, "consumer group a has consumed it")
		assert.Equal(t, got.Groups[1].Says, "has consumed it, after 1 retry")
		assert.Equal(t, got.Story[0].Sentence, "consumer group b has consumed it")
		assert.Equal(t, e.Groups[0].Says, passedOrFiltered, "the original is printed as JSON")
	})
	t.Run("a certain outcome has a subject and no note", func(t *testing.T) {
		var e Explanation
		e.is(Duplicate, "was dropped")
		got, note := e.ForPeople()
		assert.Equal(t, got.Sentence, "the message was dropped")
		assert.Equal(t, note, "")
	})
	t.Run("a second call changes nothing", func(t *testing.T) {
		e := inferredFor(Group{Group: "a", handed: true, retries: 2})
		e.is(Expired, "was deleted")
		once, _ := e.ForPeople()
		twice, note := once.ForPeople()
		assert.Equal(t, twice.Sentence, "the message was deleted")
		assert.Equal(t, twice.Groups[0].Says, "received it from a closed lane and has consumed it, after 2 retries")
		assert.Equal(t, note, "")
	})
	t.Run("a user's text that looks like the caveat stays", func(t *testing.T) {
		says := "filters it out: its tag " + passedByOffset
		got, note := Explanation{Groups: []Group{{State: Filtered, Says: says}}}.ForPeople()
		assert.Equal(t, got.Groups[0].Says, says)
		assert.Equal(t, note, "")
	})
}
