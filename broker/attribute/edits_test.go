package attribute_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestParseValues_ReadsWhatPeopleType(t *testing.T) {
	for _, typed := range []string{"a.b=1 h", "+a.b=1 h", " A.B = 1 h\r", "\ufeffa.b＝1 h"} {
		assert.DeepEqual(t, rig.Made(attribute.ParseValues(typed, "c=")), attribute.Values{"a.b": "1 h", "c": ""}, typed)
	}
	for want, typed := range map[string][]string{"want name=value": {"a"}, `"=1"`: {"=1"}, "twice": {"a=1", "A="}} {
		assert.ErrorContains(t, rig.Err(attribute.ParseValues(typed...)), want, "%q", typed)
	}
}

func TestValues_EditsFitEachBroker(t *testing.T) {
	kinds := attribute.Kinds{"kept": attribute.From(0), "set": attribute.From(0), "gone": attribute.From(0), "fixed": {Fixed: true, Max: 9}}
	values := attribute.Values{"set": "2", "gone": "", "never": "", "fixed": "5"}
	had := map[string]string{"kept": "1", "set": "1", "gone": "1", "fixed": "5"}
	for exists, current := range map[bool]map[string]string{true: had, false: nil} {
		text := rig.Made(attribute.Format(values.Edits(had, exists)))
		edits := rig.Made(attribute.Parse(text))
		assert.DeepEqual(t, rig.Made(kinds.Alter(exists, current, edits)), map[string]string{"kept": "1", "set": "2", "fixed": "5"}, text)
	}
	assert.Error(t, rig.Err(attribute.Format(map[string]string{"+a": "1,+b=2"})), "a comma made two edits of one")
}

func TestByBroker_SaysWhereBrokersDiffer(t *testing.T) {
	got := attribute.ByBroker{"a": {"x": "1", "y": "1", "z": "1"}, "b": {"x": "1", "y": "2"}}.Settings()
	want := []attribute.Setting{
		{Name: "x", Value: "1"},
		{Name: "y", Value: "1", Brokers: []string{"a"}},
		{Name: "y", Value: "2", Brokers: []string{"b"}},
		{Name: "z", Value: "1", Brokers: []string{"a"}},
	}
	assert.DeepEqual(t, got, want)
}
