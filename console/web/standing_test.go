package web

import (
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestStandingNote(t *testing.T) {
	r := &request{Locale: locale.Locale{Zone: time.FixedZone("", 3600)}, NowMs: 3 * locale.Hour}
	behind := history.Standing{SinceMs: locale.Hour, Connected: true}
	for growth, want := range map[float64]string{
		-2: "has been behind since 1970-01-01 02:00, for 2 h. At its present pace it will have caught up in 10 m, by 1970-01-01 04:10.",
		0:  "the lag does not fall.",
		25: "the lag grows by 25.0 a second.",
	} {
		behind.Growth = &growth
		note := r.standingNote(&admin.GroupLag{Lag: 1200, Standing: &behind})
		assert.True(t, strings.HasSuffix(note.Since+" "+note.Outlook, want), "got %+v, want %q", note, want)
	}
}

func TestYesterdayIsTheReadersDay(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	r := &request{Locale: locale.Locale{Zone: zone}, NowMs: time.Date(2030, 10, 28, 23, 59, 0, 0, zone).UnixMilli()}
	if q, _ := r.historyQuery(yesterday, history.Key{}); r.Span(q.FromMs, q.ToMs) != "10-27 00:00 – 10-28 00:00" || q.ToMs-q.FromMs != 25*locale.Hour {
		t.Errorf("%+v", q)
	}
}
