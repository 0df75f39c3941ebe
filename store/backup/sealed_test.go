package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/store/region"
)

const queueFile = "consumequeue/T/0/0"

func TestSeal_TakesOnlyAWordThatHeldAndFits(t *testing.T) {
	l := newLab(t)
	word := func(name, version string, length int64) region.Sealed {
		return region.Sealed{Name: name, Version: version, Length: length}
	}
	both := []region.Sealed{
		word(queueFile, "held", 5), word("missing", "unlisted", 1), word("consumequeue/T-2/0/0", "too long", 1),
		word(secondLog, "before the log's end", 2), word(firstLog, "second version", 8),
	}
	l.check(l.receive(l.stream(func() {
		l.check(l.current.Seal(append(both, word("checkpoint", "before", 3)), append(both, word("checkpoint", "after", 3))))
	})))
	l.wantOriginal()
	assert.Equal(t, strings.Join(l.dir.Versions(), ","), l.dir.manifest.Files[1].Version+",held")
	assert.True(t, strings.HasPrefix(l.dir.manifest.Files[1].Version, "0-"), "the full log file has lost its own version")
}

func TestSend_DoesNotOpenAKnownFile(t *testing.T) {
	l := newLab(t)
	words := []region.Sealed{{Name: queueFile, Version: "v", Length: 5}}
	l.check(l.receive(l.stream(func() { l.check(l.current.Seal(words, words)) })))
	stream := l.stream(func() { l.check(l.current.Seal(words, words), os.Remove(filepath.Join(l.root, queueFile))) })
	l.fails(l.receive(bytes.Replace(stream, []byte(`"length":5,"version":"v"`), []byte(`"length":4,"version":"v"`), 1)), "left it out")
	l.check(l.receive(stream))
	l.wantOriginal()
}

func TestEach_GivesNoVersionToTheLastLogFile(t *testing.T) {
	l := newLab(t)
	snapshot := require.Value(l.Snapshot(l, 1))(t)
	defer snapshot.Close()
	words := []region.Sealed{{Name: secondLog, Version: "last", Length: 3}, {Name: queueFile, Version: "v", Length: 5}}
	var offered []string
	has := func(f File) bool { offered = append(offered, f.Name); return true }
	l.check(snapshot.Seal(words, words), snapshot.Each(has, func(File, io.Reader) error { return nil }))
	assert.Equal(t, strings.Join(offered, " "), queueFile+" "+firstLog)
}

func TestVersions_OfVeryManyFiles_FitARequest(t *testing.T) {
	l := newLab(t)
	l.check(os.MkdirAll(l.dir.content(""), 0o700),
		os.WriteFile(l.dir.content("short"), []byte("a"), 0o600), os.WriteFile(l.dir.content("long"), []byte("ab"), 0o600))
	l.dir.manifest.Files = append(lists.Of(maxVersions+10, func(i int) file {
		return file{Version: fmt.Sprintf("%070d", i), Length: 1, SHA256: "short"}
	}), file{Version: "longest", Length: 2, SHA256: "long"})
	versions := l.dir.Versions()
	assert.True(t, len(versions) == maxVersions && slices.Contains(versions, "longest"), "%d versions, or not the longest", len(versions))
	const bodyLimit = 8 << 20 // of the released servers
	body := require.Value(json.Marshal(versions))(t)
	assert.True(t, len(body) < bodyLimit && fastjson.Measure(body).Bytes < 3*bodyLimit, "%d bytes are too many", len(body))
}
