package scrape_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func table(read func(*scrape.Rows)) *scrape.Table {
	return &scrape.Table{
		Labels: []string{"topic", "group"},
		Columns: []scrape.Column{
			{Kind: scrape.Gauge, Name: "waiting", Help: `a \ and a` + "\n"},
			{Kind: scrape.Counter, Name: "sent_total", Help: "Sent."},
			{Kind: scrape.Activity},
			{Kind: scrape.SparseCounter, Name: "lost_total", Help: "Lost."},
			{Kind: scrape.Histogram, Name: "size", Help: "Size.", Bounds: []int64{1024, 1048576}},
		},
		Read: read,
	}
}

func manyRows(n int) *scrape.Table {
	names := lists.Of(n, func(i int) string { return "Topic" + strconv.Itoa(i) })
	return table(func(rows *scrape.Rows) {
		for _, name := range names {
			rows.Add([]string{name, "g"}, 1, 2, 3, 4, 5, 6, 7, 8)
		}
	})
}

func source(collectors ...prometheus.Collector) scrape.Source {
	registry := scrape.NewRegistry()
	registry.With(prometheus.Labels{"node": `a"b`}).With(prometheus.Labels{"zone": "z"}).MustRegister(collectors...)
	return func() (scrape.Snapshot, error) { return scrape.Take(scrape.Idle{}, registry) }
}

func families(text string) []string {
	return slices.Sorted(strings.SplitSeq(text, "# HELP "))
}

func TestText_IsWhatTheLibraryWrites(t *testing.T) {
	t.Parallel()
	for _, lost := range []float64{0, 3} {
		rows := table(func(rows *scrape.Rows) {
			rows.Add([]string{"T", "c"}, -1, 999_999, 0, 0, 1, 0, 1e6, 0.25)
			rows.Add([]string{"T", "b\\\"\n中\xff"}, 1e6, 1<<53, 1, lost, 0, 0, 0, 1234567.5)
		})
		other := prometheus.NewGauge(prometheus.GaugeOpts{Name: "other", Help: "Other."})
		snapshot := require.Value(source(rows, other).With(prometheus.Labels{"zone": "not this", "rack": "r"})())(t)
		var want strings.Builder

		library := prometheus.NewPedanticRegistry()
		prometheus.WrapRegistererWith(prometheus.Labels{"node": `a"b`, "zone": "z", "rack": "r"}, library).MustRegister(rows, other)
		gathered := require.Value(library.Gather())(t)
		for _, family := range gathered {
			require.Value(expfmt.MetricFamilyToText(&want, family))(t)
		}
		assert.EqualSlices(t, families(text(t, snapshot)), families(want.String()))
	}
}

func TestRegistry_RefusesANameTwice(t *testing.T) {
	t.Parallel()
	registry, rows := scrape.NewRegistry(), manyRows(1)
	require.NoError(t, registry.Register(rows))
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{Name: "waiting", Help: "Another."})
	assert.True(t, registry.Register(manyRows(1)) != nil && registry.Register(gauge) != nil, "a name was registered twice")
	assert.True(t, registry.Unregister(rows), "the table was not registered")
	other := prometheus.NewGauge(prometheus.GaugeOpts{Name: "other"})
	registry.MustRegister(other)
	registry.Unregister(other)
	snapshot, _ := scrape.Take(scrape.Idle{}, registry)
	assert.Equal(t, text(t, snapshot), "", "the table is still shown")
}

func text(t *testing.T, snapshot scrape.Snapshot) string {
	t.Helper()
	var b strings.Builder
	require.NoError(t, snapshot.WriteText(&b))
	return b.String()
}

func TestScrape_AllocatesNothingPerSeries(t *testing.T) {
	allocations := func(rows int) float64 {
		registry := scrape.NewRegistry()
		registry.MustRegister(manyRows(rows))
		return testing.AllocsPerRun(1, func() {
			snapshot := require.Value(scrape.Take(scrape.Idle{}, registry))(t)
			require.NoError(t, snapshot.WriteText(io.Discard))
		})
	}
	if few, many := allocations(100), allocations(5100); many-few > 200 {
		t.Errorf("%v allocations for 100 rows, %v for 5,100", few, many)
	}
}

func TestIdleRows_AreLeftOutUntilTheyChange(t *testing.T) {
	t.Parallel()
	var sent, activity float64
	registry := scrape.NewRegistry()
	registry.MustRegister(table(func(rows *scrape.Rows) {
		rows.Add([]string{"active", "g"}, 0, 1, activity, 0, 0, 0, 0, 0)
		rows.Add([]string{"sending", "g"}, 0, sent, 0, 0, 0, 0, 0, 0)
		rows.Add([]string{"stuck", "g"}, 7, 1, 0, 0, 0, 0, 0, 0)
	}))
	expect := func(nowMs int64, want string) {
		t.Helper()
		snapshot := require.Value(scrape.Take(scrape.Idle{NowMs: nowMs, AfterMs: 1000}, registry))(t)
		all := text(t, snapshot)
		shown := slices.DeleteFunc([]string{"active", "sending", "stuck"}, func(name string) bool { return !strings.Contains(all, name) })
		assert.Equal(t, strings.Join(shown, " "), want, "at %d ms", nowMs)
		assert.Len(t, require.Value(snapshot.Gather())(t)[0].Metric, len(shown), "gathered at %d ms", nowMs)
	}
	expect(5000, "active sending stuck")
	expect(5999, "active sending stuck")
	activity++
	expect(6000, "active stuck")
	expect(7000, "stuck")
	sent++
	expect(9000, "sending stuck")
}

func TestHandler_AnswersInAFormatThatTheScraperAccepts(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(scrape.Handler(source(manyRows(3)), testlog.Quiet()))
	defer server.Close()
	protobuf := string(expfmt.NewFormat(expfmt.TypeProtoDelim))
	for _, c := range []struct {
		accept, encoding string // without an encoding, Go's client asks for gzip and unpacks it
		want             expfmt.FormatType
	}{
		{"", "", expfmt.TypeTextPlain},
		{protobuf + ",text/plain;version=0.0.4;q=0.3", "identity", expfmt.TypeTextPlain},
		{"*/*", "br, gzip; q=0.0", expfmt.TypeTextPlain},
		{protobuf + ",*/*", "", expfmt.TypeTextPlain},
		{protobuf, "", expfmt.TypeProtoDelim},
	} {
		request := require.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil))(t)
		request.Header.Set("Accept", c.accept)
		if c.encoding != "" {
			request.Header.Set("Accept-Encoding", c.encoding)
		}
		response := require.Value(server.Client().Do(request))(t)
		body := require.Value(io.ReadAll(response.Body))(t)
		require.NoError(t, response.Body.Close())
		format := expfmt.ResponseFormat(response.Header).FormatType()
		if format != c.want || response.Uncompressed != (c.encoding == "") || !bytes.Contains(body, []byte("Topic2")) {
			t.Errorf("%+v: %v, %q", c, response.Header, body)
		}
	}
	weighted, response := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	weighted.Header.Set("Accept-Encoding", "br, gzip; q=0.5")
	server.Config.Handler.ServeHTTP(response, weighted)
	assert.Equal(t, response.Header().Get("Content-Encoding"), "gzip")
}

func TestHandler_ScrapersThatStopReadingGiveUpTheirTurns(t *testing.T) {
	t.Parallel()
	take, givenUp := source(manyRows(50_000)), make(chan int, 3)
	log, warnings := test.NewNullLogger()
	server := httptest.NewServer(scrape.Handler(scrape.Source(func() (scrape.Snapshot, error) {
		givenUp <- len(warnings.AllEntries())
		return take()
	}), log))
	defer server.Close()
	for range cap(givenUp) {
		conn := require.Value(net.Dial("tcp", server.Listener.Addr().String()))(t)
		defer conn.Close()
		require.Value(fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: test\r\n\r\n"))(t)
	}
	assert.NotEqual(t, <-givenUp+<-givenUp+<-givenUp, 0, "the third scrape began while two were running")
}

func TestSource_KeepsOwnLabelsAndErrors(t *testing.T) {
	labels, response := prometheus.Labels{"topic": "not this", "rack": "r"}, httptest.NewRecorder()
	gathered, err := source(manyRows(1)).With(labels).Gather()
	require.NoError(t, err)
	assert.Len(t, gathered[0].Metric[0].Label, 5)
	broken := scrape.Source(func() (scrape.Snapshot, error) { return scrape.Snapshot{}, io.EOF }).With(labels)
	_, err = broken.Gather()
	assert.ErrorIs(t, err, io.EOF)
	scrape.Handler(broken, testlog.Quiet()).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
	assert.Equal(t, response.Code, http.StatusInternalServerError)
	assert.Contains(t, response.Body.String(), "EOF")
}
