package wheelmq

import (
	"reflect"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
)

func TestConfig_EveryFieldReachesTheNode(t *testing.T) {
	samples := []any{config.Default(), true, logrus.New(), 1, "token", &TestConfig{}}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		if !field.IsExported() || len(field.Index) > 1 {
			continue
		}
		var c Config
		for _, sample := range samples {
			if value := reflect.ValueOf(sample); value.Type().AssignableTo(field.Type) {
				reflect.ValueOf(&c).Elem().FieldByIndex(field.Index).Set(value)
			}
		}
		if reflect.ValueOf(c.forNode()).FieldByName(field.Name).IsZero() {
			t.Errorf("forNode does not pass on %s, or its type has no sample", field.Name)
		}
	}
}
