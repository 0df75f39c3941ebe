package truncation

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// The slave's log ends at 300. Its files have 100 bytes, and its records 10.
func TestFind_WhatASlaveCompares(t *testing.T) {
	first := []Epoch{{Epoch: 1}}
	secondAt := func(offset int64) []Epoch { return []Epoch{{Epoch: 1}, {Epoch: 2, StartOffset: offset}} }
	for name, c := range map[string]struct {
		own    []Epoch
		master Master
		search DiffersAt
		want   string
	}{
		"the last record":          {nil, Master{End: 400}, Unknown, "[290, 300) <nil>"},
		"adjoining logs":           {nil, Master{Begin: 300, End: 400}, Unknown, "[300, 300) <nil>"},
		"a gap":                    {nil, Master{Begin: 301, End: 400}, Unknown, "has deleted"},
		"a gap to another store":   {nil, Master{Begin: 301, End: 400, Foreign: true}, Unknown, "another store"},
		"that gap with an epoch":   {first, Master{Begin: 301, End: 400, Epochs: first, Foreign: true}, Unknown, "has deleted"},
		"no cut without an epoch":  {nil, Master{End: 200, Epochs: first}, Unknown, "diverge at offset 200"},
		"a cut at the next epoch":  {first, Master{End: 400, Epochs: secondAt(200)}, Unknown, "[190, 200) <nil>"},
		"an epoch beyond the log":  {secondAt(301), Master{End: 400, Epochs: first}, Unknown, "[290, 300) <nil>"},
		"two shared epochs":        {secondAt(100), Master{End: 400, Epochs: secondAt(100)}, Unknown, "[290, 300) <nil>"},
		"an epoch begun elsewhere": {secondAt(100), Master{End: 400, Epochs: secondAt(200)}, Unknown, "[90, 100) <nil>"},
		"the file before":          {first, Master{End: 400, Epochs: first}, 200, "[100, 200) <nil>"},
		"a cut to 0":               {first, Master{End: 400, Epochs: secondAt(0)}, Unknown, "[0, 0) <nil>"},
		"not for another store":    {first, Master{End: 400, Epochs: secondAt(0), Foreign: true}, Unknown, "diverge at offset 0"},
		"not in the same epoch":    {first, Master{Epochs: first}, Unknown, "diverge at offset 0"},
		"a deposed master":         {first, Master{End: 400, Epochs: first, Elected: 2, Native: true}, Unknown, "reached epoch 2"},
		"a slave of a later epoch": {secondAt(200), Master{End: 400, Epochs: first}, Unknown, "reached epoch 2"},
		"a recovered master":       {first, Master{End: 400, Epochs: []Epoch{{Epoch: 1}, {Epoch: 1001, StartOffset: 200}}, Elected: 1}, Unknown, "not confirmed"},
		"RocketMQ omits an epoch":  {first, Master{End: 400, Epochs: first, Elected: 2}, Unknown, "[290, 300) <nil>"},
		"RocketMQ's first epoch":   {first, Master{End: 400, Epochs: secondAt(150)[1:]}, 200, "[150, 200) <nil>"},
	} {
		slave := Slave{End: 300, FileSize: 100, Controlled: true, Epochs: Until(c.own, 300)}
		slave.RecordStart = func(offset int64) (int64, error) { return offset - offset%10, nil }
		o, err := Find(slave, c.master, c.search)
		assert.Contains(t, fmt.Sprintf("[%d, %d) %v", o.From, o.To, err), c.want, name)
	}
	late := Slave{Begin: 150, End: 300, FileSize: 100, Controlled: true, Epochs: Until(first, 300)}
	_, err := Find(late, Master{End: 400, Epochs: secondAt(150)}, Unknown)
	assert.ErrorIs(t, err, ErrDiverged, "a cut of all of a log that begins late")
	o, _ := Find(late, Master{End: 400, Epochs: first}, 200)
	assert.Equal(t, o.From, late.Begin)
	late.Controlled = false
	_, err = Find(late, Master{End: 200, Epochs: first}, 200)
	assert.ErrorIs(t, err, ErrDiverged, "a cut without a controller")
}

func TestDiffers_CutsOnlyAfterAnEqualRecord(t *testing.T) {
	assert.NoError(t, (&Overlap{From: 10, mayCut: true}).Differs(11))
	assert.NoError(t, (&Overlap{mayCut: true, mayDropAll: true}).Differs(0))
	assert.ErrorIs(t, (&Overlap{From: 10, mayCut: true, mayDropAll: true}).Differs(10), DiffersAt(10))
	assert.ErrorIs(t, (&Overlap{mayCut: true}).Differs(0), ErrDiverged)
	assert.ErrorIs(t, (&Overlap{From: 10}).Differs(11), ErrDiverged)
}
