package explain

import (
	"slices"
	"strings"
)

// Readable is like ForPeople, but searches the sentences, so it also works on a decoded Explanation.
//
// Deprecated: Use ForPeople, which cannot mistake a user's text for a caveat.
func (e Explanation) Readable() (readable Explanation, note string) {
	readable = e.readable(&note)
	return readable, note
}

func (e Explanation) readable(note *string) Explanation {
	plain := func(says string) string {
		if strings.Contains(says, passedOrFiltered) {
			*note = filterNote
		} else if strings.Contains(says, passedByOffset) && *note == "" {
			*note = offsetNote
		}
		return strings.NewReplacer(passedByOffset, consumedIt, passedOrFiltered, consumedIt).Replace(says)
	}
	e.Sentence = plain(e.Sentence)
	if verb, _, _ := strings.Cut(e.Sentence, " "); slices.Contains([]string{"is", "was", "can", "reached", "only"}, verb) {
		e.Sentence = "the message " + e.Sentence
	}
	e.Groups, e.Story = slices.Clone(e.Groups), slices.Clone(e.Story)
	for i := range e.Groups {
		e.Groups[i].Says = plain(e.Groups[i].Says)
	}
	for i := range e.Story {
		e.Story[i] = e.Story[i].readable(note)
	}
	return e
}
