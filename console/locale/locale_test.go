package locale

import (
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestFormats(t *testing.T) {
	en, zh := Locale{English, time.UTC}, Locale{Chinese, time.UTC}
	for want, got := range map[string]string{
		"in 4 m 12 s": en.Relative(252_900), "4 分 12 秒后": zh.Relative(252_000), "2 d ago": en.Relative(-2*Day - Minute),
		"-1 h 30 m": en.Duration(-90 * Minute), "7 ms": en.Duration(7), "-100,000": Number(-100_000),
		"1 message": en.T("%s message|%s messages", 1), "1,001 messages": en.T("%s message|%s messages", 1001),
		Chinese: Match(",de, ZH-cn;q=0.8, en;q=0.5"), English: Match("fr"),
	} {
		assert.Equal(t, got, want)
	}
}

func TestParse(t *testing.T) {
	check := func(parse func(string) (int64, bool), cases map[string]int64) {
		for text, want := range cases {
			if got, ok := parse(text); ok != (want != 0) || ok && got != want {
				t.Errorf("%q: got %d, %v; want %d", text, got, ok, want)
			}
		}
	}
	check(ParseDuration, map[string]int64{
		"90s": 90 * Second, "-1d 12h": -36 * Hour, "+2D": 2 * Day, "4 m 12 s": 252_000,
		"": 0, "5": 0, "1d5": 0, "--1h": 0, "1.5d": 36 * Hour, "1d-1h": 0, "99999999d": 0,
	})
	check(Locale{Zone: time.FixedZone("", 8*3600)}.ParseTime, map[string]int64{
		"1970-01-02 08:00": Day, "1970-01-02T08:00:01.5": Day + 1500, "1970-01-02T00:00:00Z": Day, "5": 0,
		"1969-01-01": 0, "999999999999999": 0, "soon": 0,
	})
}

func TestTranslationsKeepTheirArguments(t *testing.T) {
	for english, translation := range chinese() {
		one, _, _ := strings.Cut(english, "|")
		assert.Equal(t, strings.Count(one, "%s"), strings.Count(translation, "%"), "%v, %v", english, translation)
	}
}
