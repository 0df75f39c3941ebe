package convert

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestLiteCounts_ReadBothForms(t *testing.T) {
	for info, want := range map[string]string{"0;2": "[0 2]", "0 qo0%7 3;0": "[3 0]", "1": "[]", "": "[]", "x;1": "[0 1]"} {
		got := fmt.Sprint(LiteCounts(&remoting.PopLiteResponse{OrderCountInfo: []byte(info)}, 2))
		assert.Equal(t, got, want, "%q", info)
	}
}

func TestHandle_KeepsItsLiteTopicFromTheBroker(t *testing.T) {
	const plain = "0 1798251650156 60000 999 0 a 0 2 11182"
	h, err := ParseHandle(plain + " chat-1")
	if err != nil || h.LiteTopic != "chat-1" || h.String() != plain+" chat-1" || string(h.Append(nil)) != plain {
		t.Errorf("%+v, %v", h, err)
	}
}
