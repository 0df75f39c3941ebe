package messageline

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestParse_NamesWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		`{"body":"hello"}`:                         `write text as "text"`,
		`{"body":"test"}`:                          `add "binary":true`,
		`{"body":{"a":1}}`:                         `write text as "text"`,
		`{"body":"aGk=","text":"ho"}`:              "differ",
		`{"text":"a","tag":"b"}`:                   `"tag" is unknown: want text`,
		`{"text":"a","properties":{"n":5}}`:        `"properties" has a JSON number`,
		`{"text":"a","keys":["b"]}`:                `"keys" has a JSON array`,
		`{"text":"a","dueMs":1800000000}`:          "milliseconds since 1970",
		`{"text":"a","properties":{"n":"\u0002"}}`: "bytes 1 and 2",
		`{"text":"a","tags":"\u0001"}`:             "bytes 1 and 2",
		`{"text":"a","keys":"\u0001"}`:             "bytes 1 and 2",
		`{"text":"a","msgId":"\u0001"}`:            "bytes 1 and 2",
		`{"text":"a","liteTopic":"\u0001"}`:        "bytes 1 and 2",
		`{"text":"a","properties":{"":"1"}}`:       "needs a name",
		`{"text":"a","compressed":"ZLIB"}`:         "compressed with ZLIB",
		`{"text":"a","tags":"b "}`:                 "ends with a blank",
		`{"text":"\ud83d"}`:                        "half of a surrogate pair",
		`{"text":"a"} {"text":"b"}`:                "one JSON object on each line",
		`[{"text":"a"}]`:                           "it is a JSON array: want one",
		"\x1f\x8b\x08\x00":                         "gzip -dc",
		`{`:                                        "jq -c",
		`{}`:                                       "empty bodies",
		"{\"text\":\"\xb6\xa9\"}":                  "not UTF-8",
		"{\x00}\x00":                               "not UTF-8",
	} {
		_, err := Parse([]byte(text))
		assert.ErrorContains(t, err, want, "%q", text)
	}
}

func TestToSend_DropsTheDelayOfADeliveredMessageOnly(t *testing.T) {
	for text, want := range map[string]map[string]string{
		`{"text":"a","liteTopic":"u","properties":{"n":"","UNIQ_KEY":"1","WAIT":"1"}}`: {"__LITE_TOPIC": "u"},
		`{"text":"a","properties":{"wmq_ttl":"1s","WMQ_TTL_FROM":"5"},"storeMs":1}`:    {"wmq_ttl": "1s"},
		`{"text":"a","properties":{"PARK_TOPIC":"T","WMQ_SPREAD_BY":"5"},"storeMs":1}`: {},
		`{"text":"a","properties":{"DELAY":"3","n":"1"}}`:                              {"DELAY": "3", "n": "1"},
		`{"text":"a","properties":{"DELAY":"3","n":"1","__WMQ_DUE":"5"},"storeMs":1}`:  {"n": "1"},
	} {
		line := rig.Made(Parse([]byte(text)))
		assert.DeepEqual(t, line.ToSend().Properties, want, text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"text":"a","tags":"b","properties":{"n":"1"},"dueMs":1800000000000}`))
	f.Add([]byte("\xff\x00"))
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = Parse(body) // it must not panic
		text, err := json.Marshal(Of(&admin.Message{StoreMs: 1, Body: body}))
		require.NoError(t, err)
		if line, err := Parse(text); len(body) > 0 && (err != nil || !bytes.Equal(line.Body, body)) {
			t.Errorf("%s reads as %q, %v", text, line.Body, err)
		}
	})
}

func TestToSend_TakesTagsAndKeysFromTheProperties(t *testing.T) {
	line := rig.Made(Parse([]byte(`{"body":"/w==","binary":true,"dueMs":100000000000,"properties":{"TAGS":"t","KEYS":"k"}}`)))
	want := admin.ToSend{Tags: "t", Keys: "k", Properties: map[string]string{}, DeliverMs: 1e11, QueueID: -1, Body: []byte{0xff}}
	assert.DeepEqual(t, *line.ToSend(), want)
}

func TestRedirect_KeepsLightQueuesOnlyInTheOriginalTopic(t *testing.T) {
	for members, kept := range map[string]bool{
		`"topic":"T","storeMs":1`: true, `"topic":"%DLQ%G","storeMs":1`: true, `"topic":"other","storeMs":1`: false, `"topic":"other"`: true,
	} {
		line := rig.Made(Parse([]byte(`{"text":"a","properties":{"INNER_MULTI_DISPATCH":"%LMQ%a","RETRY_TOPIC":"T"},` + members + "}")))
		line.Redirect("T")
		assert.Equal(t, line.ToSend().Properties["INNER_MULTI_DISPATCH"] != "", kept, "%s", members)
	}
}
