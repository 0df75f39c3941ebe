package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestHealthcheck(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name         string
		status, code int
		body         string
		want         string // in what is printed, stdout or stderr
	}{
		{"up", 200, 0, `{"state":"up","parts":{"store":{"state":"up"}}}`, "up\n"},
		{"degraded", 200, 0, `{"state":"degraded","parts":{"index":{"state":"degraded","reason":"it is built"}}}`, "index is degraded: it is built"},
		{"down", 503, 1, `{"state":"down","parts":{"schedule":{"state":"down","reason":"withheld"}}}`, "schedule is down: withheld"},
		{"a name server", 200, 0, `{"state":"up","parts":{"namesrv":{"state":"up"}}}`, "no broker runs at"},
		{"another server", 200, 1, `<html>`, "not a WheelMQ health report"},
		{"another path", 404, 1, `404 page not found`, "404"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(tc.status)
				_, _ = w.Write([]byte(tc.body))
			}))
			defer s.Close()
			code, said := execute("healthcheck", "--http", strings.TrimPrefix(s.URL, "http://"))
			assert.Equal(t, code, tc.code, said)
			assert.Contains(t, said, tc.want)
		})
	}
	refuses(t, 1, "127.0.0.1:1", "healthcheck", "--http", "127.0.0.1:1", "--timeout", "2s")
}
