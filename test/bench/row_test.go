package bench

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
)

// row is one line of the table that make bench prints. A figure of 0 was not measured. A row has one goal.
type row struct {
	work, unit               string
	ours, peer, null, before float64
	rounds                   map[string][]float64 // by the kind of server
	rate                     bool                 // more is better, so the ratio is ours/peer instead of peer/ours

	minRatio        float64
	timesNull       float64 // bounds ours/null
	atLeast, atMost float64 // bounds of ours
}

// sized returns full, or quick under make bench QUICK=1.
func sized(full, quick int) int {
	if os.Getenv("WHEELMQ_BENCH_QUICK") == "1" {
		return quick
	}
	return full
}

// add notes the figure of one round. The median is judged.
func (r *row) add(kind string, value float64) {
	if r.rounds == nil {
		r.rounds = map[string][]float64{}
	}
	values := append(r.rounds[kind], value)
	slices.Sort(values)
	r.rounds[kind], *r.of(kind) = values, values[len(values)/2]
}

// cell has the figure of a kind of server, and the range of its rounds.
func (r row) cell(kind string) string {
	if values := r.rounds[kind]; len(values) > 1 && values[0] > 0 {
		return fmt.Sprintf("%s (%s–%s)", figure(*r.of(kind)), figure(values[0]), figure(values[len(values)-1]))
	}
	return figure(*r.of(kind))
}

func (r row) ratio() float64 {
	switch {
	case r.ours == 0 || r.peer == 0:
		return 0
	case r.rate:
		return r.ours / r.peer
	}
	return r.peer / r.ours
}

// verdict returns the cells "goal" and "met".
func (r row) verdict() (goal, met string) {
	judged, ok := r.ours, false
	switch {
	case r.minRatio > 0:
		goal, judged, ok = fmt.Sprint("ratio ≥ ", r.minRatio), r.ratio(), r.ratio() >= r.minRatio
	case r.timesNull > 0:
		goal, judged, ok = fmt.Sprint("≤ ", r.timesNull, " × null"), min(r.ours, r.null), r.ours <= r.timesNull*r.null
	case r.atLeast > 0:
		goal, ok = "≥ "+figure(r.atLeast), r.ours >= r.atLeast
	case r.atMost > 0:
		goal, ok = "≤ "+figure(r.atMost), r.ours <= r.atMost
	default:
		return "–", "–"
	}
	switch {
	case judged == 0:
		return goal, "–"
	case ok:
		return goal, "yes"
	}
	return goal, "**no**"
}

// figure formats three significant digits, with commas between thousands.
func figure(v float64) string {
	if v <= 0 || math.IsInf(v, 0) || math.IsNaN(v) {
		return "–"
	}
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64)
	text := strconv.FormatFloat(v, 'f', -1, 64)
	for at := len(text) - 3; v >= 1000 && at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

func (r row) String() string { return r.format(nullKind) }

// format returns the row with a third kind of server after ours and the peer.
func (r row) format(third string) string {
	goal, met := r.verdict()
	cells := []string{r.work, r.unit, r.cell(peer.Ours), r.cell(peer.Real), r.cell(third), figure(r.ratio()), goal, met}
	return "| " + strings.Join(cells, " | ") + " |"
}

func printRows(rows []row) { printRowsWith(nullKind, "null server", rows) }

func printRowsWith(third, heading string, rows []row) {
	fmt.Printf("\n| work | unit | ours | peer | %s | ratio | goal | met |\n|---|---|---|---|---|---|---|---|\n", heading)
	for _, r := range rows {
		fmt.Println(r.format(third))
	}
	fmt.Println()
}

func TestRow(t *testing.T) {
	for want, r := range map[string]row{
		"2 | 15.9 | 0.412 | 7.95 | ratio ≥ 8 | **no** |":    {ours: 2, peer: 15.9, null: 0.4123, minRatio: 8},
		"2 | – | – | – | ratio ≥ 8 | – |":                   {ours: 2, minRatio: 8},
		"1,230,000 | 1,000 | – | 1,230 | ≥ 100,000 | yes |": {ours: 1234567, peer: 1000, rate: true, atLeast: 1e5},
		"1.6 | – | – | – | ≤ 1.5 | **no** |":                {ours: 1.6, atMost: 1.5},
	} {
		got := r.String()
		assert.True(t, strings.HasSuffix(got, want), "got %s, want the end %s", got, want)
	}
}

func envInt(name string, fallback int) int {
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		return fallback
	}
	return n
}
