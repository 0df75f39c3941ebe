package client

import (
	"bytes"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
)

func TestReadFrame_TakesATableLargerThanARequest(t *testing.T) {
	table := make([]byte, remoting.MaxFrameLength+1)
	got, err := readFrame(bytes.NewReader(remoting.AppendCommand(nil, &remoting.Command{Body: table})))
	if err != nil || len(got.Body) != len(table) {
		t.Fatalf("the large frame is not read: %v", err)
	}
	for _, other := range []string{"HTTP/1.1 400", "\x15\x03\x01\x00\x02"} {
		if _, err := readFrame(strings.NewReader(other)); err == nil || !strings.Contains(err.Error(), "a frame of") {
			t.Errorf("%q passes for a length: %v", other, err)
		}
	}
}
