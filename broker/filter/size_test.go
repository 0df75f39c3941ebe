package filter_test

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/assert"
)

// A comparison of each tag with all others would not end within the test's timeout.
func TestTags_MayBeMillions(t *testing.T) {
	t.Parallel()
	hashes := make([]int32, 3_000_000)
	for i := range hashes {
		hashes[i] = int32(-2 * i)
	}
	f := filter.Tags([]string{"a"}, hashes)
	if !f.Match(-2_000_000) || !f.Match('a') || f.Match(-3) {
		t.Error("the filter does not match exactly its tags")
	}
}

func TestTagList_HasALimit(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("ab||", 1<<18)
	_, err := filter.Compile("", longest)
	assert.NoError(t, err)
	_, err = filter.Compile("", longest+"c")
	assert.ErrorContains(t, err, "more than 1048576", "one byte more")
}

// BETWEEN evaluates its left side twice, so each level doubles the work.
func TestCompile_RefusesNestedBetweensThatNeverEnd(t *testing.T) {
	expression := strings.Repeat("-(", 100) + "a BETWEEN 1 AND 2" + strings.Repeat(") BETWEEN 1 AND 2", 100)
	_, err := filter.Compile(filter.TypeSQL92, expression)
	assert.ErrorContains(t, err, "operands and operators")
}
