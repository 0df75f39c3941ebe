package explain

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestReadable(t *testing.T) {
	t.Run("the widest caveat becomes the note", func(t *testing.T) {
		e := Explanation{
			Sentence: "consumer group a " + passedByOffset,
			Groups:   []Group{{Says: passedOrFiltered}, {Says: passedByOffset + ", after 1 retry"}},
			Story:    []Explanation{{Sentence: "consumer group b " + passedByOffset}},
		}
		got, note := e.Readable()
		assert.Equal(t, note, filterNote)
		assert.Equal(t, got.Sentence, "consumer group a has consumed it")
		assert.Equal(t, got.Groups[1].Says, "has consumed it, after 1 retry")
		assert.Equal(t, got.Story[0].Sentence, "consumer group b has consumed it")
		assert.Equal(t, e.Groups[0].Says, passedOrFiltered, "the original is printed as JSON")
	})
	t.Run("a certain outcome has a subject and no note", func(t *testing.T) {
		got, note := Explanation{Sentence: "was dropped"}.Readable()
		assert.Equal(t, got.Sentence, "the message was dropped")
		assert.Equal(t, note, "")
	})
}
