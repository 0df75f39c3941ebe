package testapi

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestAttributes_TakeAnyJSONValue(t *testing.T) {
	t.Parallel()
	type list struct {
		Attributes []struct{ Name, Value string }
	}
	const path = "/test/attributes?topic=orders"
	s := start(t, "--test-api", "--memory")
	s.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	s.post(t, path, m{"max.send.tps": 50, "dedup.retries": true, "message.ttl": "1h", "dedup.window": "1h"})
	s.post(t, path, m{"dedup.window": nil})
	got := fmt.Sprint(into[list](t, s.get(t, path)))
	assert.Equal(t, got, "{[{dedup.retries true} {max.send.tps 50} {message.ttl 1h}]}", "the attributes")
}

func TestPurge_TakesWhatItHasCounted(t *testing.T) {
	t.Parallel()
	type count struct{ Messages int64 }
	const path = "/test/purge?topic=orders"
	s := start(t, "--test-api", "--memory")
	s.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	got := [...]count{into[count](t, s.get(t, path)), into[count](t, s.post(t, path, nil)), into[count](t, s.get(t, path))}
	assert.Equal(t, got, [...]count{{1}, {1}, {0}}, "before, purged and after")
}
