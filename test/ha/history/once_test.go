package history

import (
	"maps"
	"slices"
	"testing"
)

func TestOnce(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Once)
		want   []Rule
	}{
		"sound":                       {func(*Once) {}, nil},
		"no acknowledgement":          {func(o *Once) { o.Acknowledgements = nil }, nil},
		"neither stored nor answered": {func(o *Once) { o.Acknowledgements, o.Stored = nil, nil }, nil},
		"lost":                        {func(o *Once) { o.Stored = nil }, []Rule{Lost}},
		"twice":                       {func(o *Once) { o.Stored = append(o.Stored, Receipt{Key: "k"}) }, []Rule{Doubled}},
		"never sent":                  {func(o *Once) { o.Stored = append(o.Stored, Receipt{Key: "other"}) }, []Rule{Phantom}},
		"another ID":                  {func(o *Once) { o.Acknowledgements[1].ID = "B" }, []Rule{Misnamed}},
		"another record":              {func(o *Once) { o.Stored[0].OffsetID = "20" }, []Rule{Misnamed}},
		"nothing dropped":             {func(o *Once) { o.Dropped = 0 }, []Rule{NothingDropped}},
		"delayed": {func(o *Once) {
			o.Delayed = true
			o.Stored[0].OffsetID = "20"
		}, nil},
		"delayed, two records": {func(o *Once) {
			o.Delayed = true
			o.Acknowledgements[1].OffsetID = "20"
		}, []Rule{Misnamed}},
	} {
		o := &Once{
			Topic: "payments", Keys: []string{"k"}, Dropped: 2, MustDrop: true,
			Stored:           []Receipt{{Key: "k", Attempt: "1", ID: "A", OffsetID: "10"}},
			Acknowledgements: []Receipt{{Key: "k", Attempt: "2", ID: "A", OffsetID: "10"}, {Key: "k", Attempt: "3", ID: "A"}},
		}
		c.change(o)
		report := Check(&History{Once: []*Once{o}}, Allowances{})
		if got := slices.Sorted(maps.Keys(report.Violations)); !slices.Equal(got, c.want) {
			t.Errorf("%s: want %v, got %v", name, c.want, &report)
		}
	}
}
