package web

import (
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestDescribe_NamesTheGroupOfARetry(t *testing.T) {
	for _, c := range []struct{ topic, popper, waitedFor, want string }{
		{"%RETRY%zz_ex3", "zz", "", "zz"},
		{"%RETRY%zz+ex3", "zz", "", "zz"},
		{"%RETRY%zz_ex3", "", "", "zz"},
		{"%RETRY%zz", "", "", "zz"},
		{"%RETRY%zz_ex3", "zz_ex3", "", "zz_ex3"},
		{"%RETRY%zz_ex3", "", "%RETRY%zz_ex3", "zz_ex3"},
	} {
		properties := map[string]string{"RETRY_TOPIC": "ex3", "ORIGIN_GROUP": c.popper, "REAL_TOPIC": c.waitedFor}
		assert.Equal(t, describe(&request{}, &admin.Message{Topic: c.topic, Properties: properties}), "Offered again to "+c.want, c)
	}
}
