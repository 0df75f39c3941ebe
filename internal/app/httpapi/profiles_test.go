package httpapi_test

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func wantProfile(t *testing.T, w *httptest.ResponseRecorder, sampleType string) {
	t.Helper()
	require.Equal(t, w.Code, http.StatusOK, w.Body)
	content := require.Value(io.ReadAll(require.Value(gzip.NewReader(w.Body))(t)))(t)
	assert.True(t, strings.Contains(string(content), sampleType), "the profile lacks %s", sampleType)
}

func TestProfiles(t *testing.T) {
	wire := clock.NewVirtual(0)
	api := httpapi.Operations(httpapi.Options{Control: start(t).Control(), Token: "right", WireClock: wire, Log: testlog.Quiet()}, nil)
	get := func(ctx context.Context, path, token string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/admin/profiles/"+path, nil)
		r.Header.Set("Authorization", "Bearer "+token)
		api.ServeHTTP(w, r)
		return w
	}
	record := func(ctx context.Context, t *testing.T, path string) <-chan *httptest.ResponseRecorder {
		response := await.Go(func() *httptest.ResponseRecorder { return get(ctx, path, "right") })
		await.Armed(t, wire, wire.NowMillis()+30_000)
		return response
	}

	t.Run("heap and goroutines are served at once", func(t *testing.T) {
		wantProfile(t, get(t.Context(), "heap", "right"), "inuse_space")
		wantProfile(t, get(t.Context(), "goroutine", "right"), "TestProfiles")
	})
	t.Run("one recording of a kind runs at a time", func(t *testing.T) {
		for path, sampleType := range map[string]string{"cpu": "samples", "mutex": "contentions"} {
			response := record(t.Context(), t, path)
			assert.Equal(t, get(t.Context(), path, "right").Code, http.StatusConflict, path)
			wire.Set(wire.NowMillis() + 30_000)
			wantProfile(t, await.Receive(t, path, response), sampleType)
		}
	})
	t.Run("sampling ends when the client leaves", func(t *testing.T) {
		for _, path := range []string{"cpu", "mutex"} {
			ctx, leave := context.WithCancel(t.Context())
			response := record(ctx, t, path)
			assert.Equal(t, runtime.SetMutexProfileFraction(-1) > 0, path == "mutex")
			leave()
			await.Receive(t, path, response)
		}
		assert.Equal(t, runtime.SetMutexProfileFraction(-1), 0)
		require.NoError(t, pprof.StartCPUProfile(io.Discard))
		pprof.StopCPUProfile()
	})
	t.Run("invalid requests are rejected", func(t *testing.T) {
		for _, path := range []string{"cpu?seconds=0", "cpu?seconds=301", "mutex?seconds=-1", "mutex?seconds=x", "heap?seconds=1"} {
			assert.Equal(t, get(t.Context(), path, "right").Code, http.StatusBadRequest, path)
			assert.Equal(t, get(t.Context(), path, "wrong").Code, http.StatusUnauthorized, path)
		}
	})
	t.Run("the default mux has no profiles", func(t *testing.T) {
		_, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, "/debug/pprof/heap", nil))
		assert.Equal(t, pattern, "")
	})
}
