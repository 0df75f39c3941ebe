package chart

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestBarsCoverTheRangeAndFitTheFrame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zone := time.FixedZone("", 900*rapid.IntRange(-48, 56).Draw(t, "zone"))
		from := rapid.Int64Range(1, 1<<42).Draw(t, "from")
		to := from + rapid.Int64Range(1, 1<<42).Draw(t, "span")
		axis := Cover(from, to, zone)
		steps := int((axis.ToMs - axis.FromMs) / axis.StepMs)
		if axis.FromMs > from || axis.ToMs < to || steps > maxBars+1 {
			t.Fatalf("%+v has %d steps", axis, steps)
		}
		counts := rapid.SliceOfN(rapid.Int64Range(0, 1e8), steps, steps)
		c := New(axis, []Series{{Counts: counts.Draw(t, "a")}, {Counts: counts.Draw(t, "b")}}, zone)
		for _, bar := range c.Bars {
			if top := bar.Parts[len(bar.Parts)-1].Y; top < 0 || top > 99 || bar.X+c.Ink > 100 {
				t.Fatalf("%+v is outside the frame or invisible", bar)
			}
		}
	})
}

func TestColoursDiffer(t *testing.T) {
	series := slices.Repeat([]Series{{Name: "one hash"}}, Colours+1)
	Paint(series)
	seen := make(map[int]bool)
	for _, s := range series {
		seen[s.Colour] = true
	}
	assert.Equal(t, len(seen), len(series), series)
}
