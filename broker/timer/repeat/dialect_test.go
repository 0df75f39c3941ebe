package repeat

import (
	"os"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const minutes = "2006-01-02T15:04"

// runsOf returns the first runs of a rule after start, or "refused".
func runsOf(t *testing.T, text, start string) string {
	t.Helper()
	from, err := time.Parse(minutes, start)
	require.NoError(t, err)
	r, err := Parse(text)
	if err != nil {
		return "refused"
	}
	first, _ := r.Next(0, from.UnixMilli())
	var runs []string
	for _, at := range r.Upcoming(Position{Due: first}) {
		runs = append(runs, time.UnixMilli(at).UTC().Format(minutes))
	}
	return strings.Join(runs, " ")
}

func TestPrefix_RunsAsTheLibraryDoes(t *testing.T) {
	t.Parallel()
	table, err := os.ReadFile("testdata/dialects.txt")
	require.NoError(t, err)
	for row := range strings.Lines(string(table)) {
		if strings.HasPrefix(row, "#") {
			continue
		}
		cells := strings.Split(strings.TrimSpace(row), " | ")
		for i, d := range javaDialects {
			rule := "TZ=" + cells[0] + " " + d.prefix() + cells[2]
			assert.Equal(t, runsOf(t, rule, cells[1]), cells[3+i], rule)
		}
	}
}

func TestBareLine_HasOneMeaningOrIsRefused(t *testing.T) {
	t.Parallel()
	for bare, same := range map[string]string{
		"0 9 * * 7": "0 9 * * SUN", "0 0 9 * * 7": "0 9 * * SUN", "0 9 * * SAT-SUN": "0 9 * * 0,6", "0 9 * * 5-7": "0 9 * * 0,5,6",
		"0 0 9 ? * SAT-SUN": "0 9 * * 0,6", "0 9 * * FRI-MON": "0 9 * * 0,1,5,6", "0 22-1 * * *": "0 22,23,0,1 * * *",
		"0 9 2 * 7": "0 9 2 * 0", "0 9 * * 5#3": "spring:0 0 9 ? * FRI#3", "0 9 L * *": "quartz:0 0 9 L * ?",
		"0 0 9 ? * FRI#3": "quartz:0 0 9 ? * 6#3", "0 0 9 31W * ?": "quartz:0 0 9 31W * ?", "0 0 9 ? * L": "0 9 * * SAT",
		"0 0 9 ? * 2 *": "0 9 * * MON", "0 0 9 * * * 2027": "0 9 * * *", "０ ０ ９ ＊ ＊ ？": "0 9 * * *",
		"TZ=GMT+8 0 9 * * *": "0 1 * * *", "TZ=UTC-03:30 0 9 * * *": "30 12 * * *", "TZ=Etc/GMT+8 0 9 * * *": "0 17 * * *",
		"Quartz: TZ=+08:00 0 0 9 ? * 2": "0 1 * * MON",
		"0 0 9 ? * 7":                   "", "0 0 9 ? * 6#3": "", "0 0 9 ? * 6L": "", "0 0 9 ? * 1-7/2": "", "0 0 9 1 * MON 2027": "",
		"0 0 9 * * 1-5 *": "", "0 9 ? * 6#3": "", "0 9 ? * 6L": "", "0 9 ? * 7": "", "0 0 9 * * MON-FRI *": "0 9 * * 1-5",
		"spring: quartz: 0 0 9 * * ?": "", "spring: @every 1h": "", "0 0 9 * * ? 1969": "", "TZ=GMT+25 @daily": "",
	} {
		const start = "2027-01-01T00:00"
		if got, want := runsOf(t, bare, start), runsOf(t, same, start); got != want || (want == "refused") != (same == "") {
			t.Errorf("%s: got %s, want %s", bare, got, want)
		}
	}
}

func TestDisagreement(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"0 0 9 ? * 2": "Quartz would", "0 0 9 13 * FRI": "Spring would", "0 0 9 ? * 2/5": "Spring and Quartz would", "0 0 9 ? * */2": "Spring would",
		"0 9 ? * 2": "Quartz would count", "0 9 * * 6#3": "Quartz would count", "0 9 * * FRI#3": "", "0 9 ? * MON": "", "0 9 * * ? *": "AWS",
		"0 0 9 ? * 1-5 *": "crontab would", "0 0 22-1 ? * 1-5": "crontab would", "0 0 9 ? * MON 2030": "", "0 0 9 * * 1-5": "",
		"0 0 9 31W * ?": "Spring would", "0 0 9 ? * MON-FRI": "", "0 9 13 * 5": "", "quartz:0 0 9 ? * 2": "", "@weekly": "", "@every 1h": "",
	} {
		r, err := Parse(text)
		if got := r.Disagreement(); err != nil || !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestPlainLine_RunsAsRobfigCronDoes(t *testing.T) {
	t.Parallel()
	item := rapid.SampledFrom(strings.Fields("* * ? */2 */1 1 2 6 1-5 2/2 1,3 2-6/3 *,2"))
	rapid.Check(t, func(rt *rapid.T) {
		text := strings.Join(rapid.SliceOfN(item, 5, 6).Draw(rt, "fields"), " ")
		after := time.UnixMilli(rapid.Int64Range(1.7e12, 4e12).Draw(rt, "after")).UTC()
		theirs, err := plainParser.Parse(text)
		ours, err2 := Parse(text)
		if err != nil || err2 != nil {
			rt.Fatal(err, err2)
		}
		if got, _ := ours.Next(0, after.UnixMilli()); got != theirs.Next(after).UnixMilli() {
			rt.Fatalf("got %v, want %v", time.UnixMilli(got).UTC(), theirs.Next(after))
		}
	})
}

func TestUpcoming(t *testing.T) {
	t.Parallel()
	r, err := Parse("@every 10s")
	require.NoError(t, err)
	for position, want := range map[Position][]int64{
		{Due: 1000}: {1000, 11_000, 21_000}, {Due: 1000, Left: 2}: {1000, 11_000}, {Due: 1000, Until: 10_999}: {1000},
		{Due: 1000, Planned: 5000}: {1000, 15_000, 25_000}, {Due: 16_000, Planned: 5000}: {16_000, 25_000, 35_000},
	} {
		assert.EqualSlices(t, r.Upcoming(position), want, position)
	}
}
