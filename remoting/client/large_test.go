package client

import (
	"bytes"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestReadFrame_TakesATableLargerThanARequest(t *testing.T) {
	table := make([]byte, remoting.MaxFrameLength+1)
	got, err := readFrame(bytes.NewReader(remoting.AppendCommand(nil, &remoting.Command{Body: table})))
	if err != nil || len(got.Body) != len(table) {
		t.Fatalf("the large frame is not read: %v", err)
	}
	for _, other := range []string{"HTTP/1.1 400", "\x15\x03\x01\x00\x02"} {
		_, err := readFrame(strings.NewReader(other))
		assert.ErrorContains(t, err, "a frame of", "%q passes for a length", other)
	}
}
