package promise

import (
	"encoding/csv"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// TestInputs replays what users have typed. An inputs.txt has paragraphs, each for a new server. The first line of a
// paragraph is "clock START". Each further one is a command line or "METHOD PATH [BODY]", and must succeed. If it ends
// in "=> TEXT", the answer must contain that text.
func TestInputs(t *testing.T) {
	t.Parallel()
	for _, file := range released(t, "inputs.txt") {
		for paragraph := range strings.SplitSeq(fixture.Text(t, file), "\n\n") {
			steps := lines(paragraph)
			t.Run(filepath.Base(filepath.Dir(file))+"/"+steps[0], func(t *testing.T) {
				s := peer.StartVirtualAt(t, peer.HomeDir(t), smallFiles, strings.TrimPrefix(steps[0], "clock "))
				for _, step := range steps[1:] {
					input, want, _ := strings.Cut(step, " => ")
					got, ok := replay(t, s, input)
					assert.True(t, ok && strings.Contains(strings.Join(strings.Fields(got), " "), want), "%s: got %.300s", step, got)
				}
			})
		}
	}
}

func replay(t *testing.T, s *peer.Target, input string) (answer string, ok bool) {
	verb, rest, _ := strings.Cut(input, " ")
	if verb != "wheelmq" {
		path, body, _ := strings.Cut(rest, " ")
		status, got := peer.HTTP(t, verb, s.HTTPAddr+path, body)
		return got, status < http.StatusMultipleChoices
	}
	places := strings.NewReplacer("NAMESRV", "--timeout "+await.Request.String()+" -n "+s.NameServerAddr, "HTTP", "--http "+s.HTTPAddr)
	words := csv.NewReader(strings.NewReader(places.Replace(rest)))
	words.Comma = ' '
	got := peer.Run(t, "", require.Value(words.Read())(t)...)
	return got.Stdout + got.Stderr, got.Code == 0
}
