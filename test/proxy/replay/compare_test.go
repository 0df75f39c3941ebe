package replay

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// fields is a response as values by path.
type fields map[string]string

var (
	// masked fields must be present on both sides, with any value. A virtual clock moves delivery times.
	masked = []string{"receipt_handle", "recall_handle", "store_timestamp", "store_host", "queue_offset", "delivery_timestamp"}
	// ignored fields depend on round robin, and are absent when 0.
	ignored = []string{"queue_id", "offset"}
)

// javaPrefix starts many status texts of RocketMQ's proxy.
const javaPrefix = "org.apache.rocketmq.proxy.common.ProxyException: "

func flatten(m proto.Message) fields {
	var tree any
	text := protojson.MarshalOptions{UseProtoNames: true}.Format(m)
	if err := json.Unmarshal([]byte(text), &tree); err != nil {
		panic(err)
	}
	f := fields{}
	f.add("", tree)
	return f
}

func (f fields) add(path string, value any) {
	name := path[strings.LastIndexByte(path, '.')+1:]
	child := func(key any) string { return strings.TrimPrefix(fmt.Sprintf("%s.%v", path, key), ".") }
	switch value := value.(type) {
	case map[string]any:
		if len(value) == 0 && path != "" {
			f[path] = "{}"
		}
		for key, v := range value {
			f.add(child(key), v)
		}
	case []any:
		f[path] = fmt.Sprint(len(value))
		for i, v := range value {
			f.add(child(i), v)
		}
	default:
		if slices.Contains(masked, name) {
			f[path] = "<set>"
		} else if !slices.Contains(ignored, name) {
			f[path] = strings.TrimPrefix(fmt.Sprint(value), javaPrefix)
		}
	}
}

// outcome is the gRPC code of a failed call, else the code of its status.
func (f fields) outcome() string { return cmp.Or(f["grpc.code"], f["status.code"], f["status"], "OK") }

// difference is a line of an exception's peer block and the same line of its ours block.
type difference struct{ peer, ours string }

// differences collects what the replays observe.
type differences struct {
	mu   sync.Mutex
	seen map[difference]bool
}

func (d *differences) note(label, want, got string) {
	if want == got {
		return
	}
	line := func(value string) string {
		return strings.Join(strings.Fields(fmt.Sprintf("%s: %.100s", label, cmp.Or(value, "-"))), " ")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seen[difference{line(want), line(got)}] = true
}

// compare notes a different outcome, else a different number of entries, else every different field.
func (d *differences) compare(label string, want, got fields) {
	if want.outcome() != got.outcome() {
		d.note(label, want.outcome(), got.outcome())
		return
	}
	if want["entries"] != got["entries"] {
		d.note(label+" entries", want["entries"], got["entries"])
		return
	}
	for _, side := range []fields{want, got} {
		for path := range side {
			d.note(label+" "+path, want[path], got[path])
		}
	}
}

// check compares the observed differences with the listed ones. complete says that every recording
// was replayed.
func (d *differences) check(t *testing.T, complete bool) {
	t.Logf("%d differences", len(d.seen))
	for name, e := range peer.Exceptions(t) {
		if !strings.HasPrefix(name, "grpc/") {
			continue
		}
		theirs, ours := strings.Split(strings.TrimSpace(e.Peer), "\n"), strings.Split(strings.TrimSpace(e.Ours), "\n")
		require.Equal(t, len(theirs), len(ours), name)
		for i := range theirs {
			listed := difference{theirs[i], ours[i]}
			assert.False(t, complete && !d.seen[listed], "%s lists a difference that does not occur: %s", name, listed.ours)
			delete(d.seen, listed)
		}
	}
	for _, diff := range slices.SortedFunc(maps.Keys(d.seen), func(a, b difference) int { return cmp.Compare(a.peer, b.peer) }) {
		t.Errorf("not in exceptions.md:\npeer %s\nours %s", diff.peer, diff.ours)
	}
}
