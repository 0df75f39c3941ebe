package backup

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/store/region"
)

var (
	seeded = Selection{Names: []string{"pop", "checkpoint", "config/topics.json"}, LogFrom: 8}

	beforeSeed = map[string]string{
		firstLog: "own", secondLog: "stale", "commitlog/00000000000000000016": "stale", "checkpoint": "stale",
		"pop/7": "stale", "config/topics.json.bak": "stale", "config/own.json": "own", "popular": "own",
	}
	afterSeed = map[string]string{
		firstLog: "own", secondLog: original[secondLog], "checkpoint": "old",
		"pop/1": "p\x00", "config/topics.json": "{}", "config/own.json": "own", "popular": "own",
	}
)

// staged returns a replica's directory that has received a stream.
func (l *lab) staged(stream []byte) (root string, err error) {
	root = l.TempDir()
	for name, content := range beforeSeed {
		l.check(region.OS{Root: root}.WriteFile(name, []byte(content)))
	}
	return root, StageSeed(root, seeded, bytes.NewReader(stream), func(_, _ int64) {})
}

func (l *lab) seed() []byte { return l.stream(func() { l.current.Keep(seeded) }) }

// opens checks what a start finds.
func (l *lab) opens(root string, want map[string]string) {
	l.Helper()
	_, err := InstallSeed(root)
	files, listErr := list(root, "")
	l.check(err, listErr)
	got := make(map[string]string)
	for _, f := range files {
		content, err := os.ReadFile(f.path)
		l.check(err)
		got[f.Name] = string(content)
	}
	assert.True(l, maps.Equal(got, want), "got  %q\nwant %q", got, want)
}

func TestSeed_InterruptedInstallation_Continues(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	for steps, installed := 0, false; !installed; steps++ {
		root, err := l.staged(l.seed())
		l.check(err)
		left, crash := steps, errors.New("crash")
		if installed, err = installSeed(root, func(from, to string) error {
			if left--; left < 0 {
				return crash
			} else if steps-left == 2 {
				return syscall.EXDEV
			}
			return os.Rename(from, to)
		}); !installed && !errors.Is(err, crash) {
			t.Fatalf("not installed: %v", err)
		}
		l.opens(root, afterSeed)
	}
}

func TestSeed_UnusedOrBad_ChangesNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	whole := l.seed()
	for _, stream := range [][]byte{
		nil, whole[:len(whole)/2], whole[:len(whole)-2], l.stream(func() {}),
		bytes.Replace(whole, []byte("pop/1"), []byte("pop/../popular"), 1),
	} {
		root, err := l.staged(stream)
		l.fails(err, "")
		l.opens(root, beforeSeed)
	}
	root, err := l.staged(whole)
	l.check(err, DiscardSeed(root))
	l.opens(root, beforeSeed)
}
