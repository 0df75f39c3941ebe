package messageline

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func TestWrite_StreamsWhatTheEncoderWouldWrite(t *testing.T) {
	text := strings.Repeat("订单 \"😀\"\n\x00", 20_000)
	for name, content := range map[string]string{"short": "a<b", "text": text, "cut character": text + "\xe8\xae", "binary": "\xff" + text} {
		var packed bytes.Buffer
		w := zlib.NewWriter(&packed)
		assert.NoError(t, errors.Join(rig.Err(io.WriteString(w, content)), w.Close()))
		for kind, m := range map[string]admin.Message{
			"plain":      {Body: []byte(content)},
			"compressed": {Body: packed.Bytes(), Compressed: "ZLIB"},
			"corrupt":    {Body: packed.Bytes()[:packed.Len()-1], Compressed: "ZLIB"},
		} {
			m.Properties = map[string]string{"body": `"body":null`}
			var got, want bytes.Buffer
			err := Write(plaintext.JSON(&got), Line{Message: m, DueMs: 7})
			m.Decompress()
			whole := Of(&m)
			whole.DueMs = 7
			if err := errors.Join(err, newEncoder(&want).Encode(whole)); err != nil || got.String() != want.String() {
				t.Errorf("%s, %s: got %d bytes and %v, want %d", name, kind, got.Len(), err, want.Len())
			}
		}
	}
}

func TestWrite_FollowsTheTagsOfEveryField(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		line := rapid.Make[Line]().Draw(r, "line")
		line.Compressed, line.Body = "", append([]byte{}, line.Text...)
		var got, tagged bytes.Buffer
		var read, want any
		err := errors.Join(Write(&got, line), newEncoder(&tagged).Encode(line))
		err = errors.Join(err, json.Unmarshal(got.Bytes(), &read), json.Unmarshal(tagged.Bytes(), &want))
		if err != nil || !reflect.DeepEqual(read, want) {
			r.Fatalf("got %s and %v, want %s", &got, err, &tagged)
		}
	})
}

func TestOfPending_StartsTheRestOfASeries(t *testing.T) {
	c, p := rig.Check(t), new(control.Pending)
	c.Must(json.Unmarshal([]byte(`{"topic":"T","queueId":1,"queueOffset":2,"commitLogOffset":3,"offsetMsgId":"id","tags":"t","keys":"k",
		"bornMs":4,"storeMs":5,"reconsumeTimes":6,"compressed":"ZLIB","body":"YQ==","dueMs":7,"properties":{"__LITE_TOPIC":"u"}}`), p))
	c.Is(OfPending(p, new(control.NamedTimer)), "[{{T 1 2 3  id id u t k 4 5  6 map[__LITE_TOPIC:u] ZLIB [97]} <nil> {0 0 } 0  7}]")

	p.Properties = map[string]string{"WMQ_TIMER_NAME": "n", "WMQ_TIMER_RUN": "2"}
	timer := &control.NamedTimer{Repeat: "@every 1h", Missed: "skip", Due: time.Unix(1, 0), Until: time.Unix(86400, 0), Runs: 1, Times: 5}
	c.Says(OfPending(p, timer), `1h WMQ_REPEAT_MISSED:skip WMQ_REPEAT_TIMES:4 WMQ_REPEAT_UNTIL:1970-01-02T00:00:00Z WMQ_TIMER_KEY:n\].*DueMs:1000}`)
	timer.Planned = time.Unix(2, 0) // so the next run was moved
	c.Says(OfPending(p, timer), `map\[\].*DueMs:1000}.* MsgID: .*WMQ_REPEAT_TIMES:3 .*WMQ_TIMER_KEY:n.*DueMs:3602000}`)
	timer.Times = 2
	c.Says(OfPending(p, timer), `map\[WMQ_TIMER_KEY:n\].*DueMs:1000}\]`)
	timer.Paused = true
	c.Says(OfPending(p, timer), `WMQ_REPEAT_TIMES:1 .*DueMs:1000}\]`)
	c.Is(SeriesKey(p), "n")
	p.Properties = map[string]string{"WMQ_TIMER_NAME": "n", "WMQ_SPREAD_BY": "300"}
	c.Is(SeriesKey(p), "")
	timer = &control.NamedTimer{Key: "n", Repeat: "@every 1h", Due: time.UnixMilli(1300), Planned: time.Unix(1, 0)}
	c.Says(OfPending(p, timer), fmt.Sprintf(`MISSED: WMQ_SPREAD:%dms .*DueMs:1000}\]`, spread.SpanFor("n", 300)))
	timer.Due = time.UnixMilli(1400)
	c.Says(OfPending(p, timer), `DueMs:1400}.*DueMs:3601000}\]`)
}
