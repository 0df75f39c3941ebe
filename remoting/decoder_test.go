package remoting_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func wantSameAsDecode(t *testing.T, decoder *remoting.Decoder, frame []byte) {
	t.Helper()
	var got, want remoting.Command
	err, wantErr := decoder.Decode(frame, &got), remoting.Decode(frame, &want)
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || err == nil && (text(&got) != text(&want) || got.Serialize != want.Serialize) {
		t.Fatalf("%q:\n got %s, %v\nwant %s, %v", frame, text(&got), err, text(&want), wantErr)
	}
}

// sendWith returns a send's header with the values that a producer varies.
func sendWith(topic, properties, opaque string) string {
	return `{"code":310,"extFields":{"a":"G","b":"` + topic + `","d":4,"i":"` + properties + `","k":null},"flag":0,"language":"GO","opaque":` +
		opaque + `,"remark":"r","version":513}`
}

func TestDecoder_EqualsDecode(t *testing.T) {
	t.Parallel()
	var decoder remoting.Decoder
	for _, g := range goldenFrames(t) {
		wantSameAsDecode(t, &decoder, g.raw)
	}
	rng := rand.New(rand.NewPCG(9, 10))
	one := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	value := func() string {
		return one("", "T", `a\u0001b\u0002`, `\u0001`, "a longer text") + one("", "", "é", `\"`, `\\`, `\u00e9`)
	}
	for i := range 10_000 {
		if i%100 == 0 {
			decoder = remoting.Decoder{} // a new one learns from damaged headers too
		}
		header := []byte(sendWith(value(), value(), one("1", "22", "2147483647", "2147483648", "-1", "+1", `"7"`, `1,"opaque":2`)))
		if at := rng.IntN(2 * len(header)); at < len(header) {
			header = slices.Replace(header, at, at+rng.IntN(2), []byte(one("", `"`, `\`, "1", " ", ",", "}"))...)
		}
		wantSameAsDecode(t, &decoder, frameOf(string(header), one("", "body")))
	}
}

func TestDecoder_RemembersWhatStays(t *testing.T) {
	t.Parallel()
	var decoder remoting.Decoder
	var cmd remoting.Command
	var frame []byte
	for i := range 8 {
		frame = frameOf(sendWith(fmt.Sprint("T", i/4), fmt.Sprint(`KEYS\u0001`, i), strconv.Itoa(i)), "")
		require.NoError(t, decoder.Decode(goldenRequest(t, remoting.PullMessage), &cmd))
		cmd.Ext.ReplaceInt("queueId", 99)
		wantSameAsDecode(t, &decoder, goldenRequest(t, remoting.PullMessage))
		require.NoError(t, decoder.Decode(frame, &cmd))
	}
	clear(frame)
	group, _ := cmd.Ext.Get("a")
	require.Equal(t, string(group), "G", "a field that was parsed again lies in the frame")
}

func TestNumbers_EqualStrconv(t *testing.T) {
	t.Parallel()
	numbers := []int64{math.MinInt64, math.MaxInt64}
	for n := int64(1); n < 1e18; n *= 10 {
		numbers = append(numbers, n-1, n, -n, n*7, math.MaxInt64/n)
	}
	for _, n := range numbers {
		var w remoting.ExtWriter
		w.Int("n", n)
		digits := strconv.FormatInt(n, 10)
		require.Equal(t, string(w.Value("n")), digits)
		for _, text := range []string{digits, "/" + digits, digits + ":", "\xb0" + digits} {
			var fields remoting.Fields
			var got remoting.QueryMessageResponse
			fields.Set("indexLastUpdateTimestamp", text)
			fields.Set("indexLastUpdatePhyoffset", "0")
			err := remoting.DecodeHeader(&fields, &got)
			require.True(t, (err == nil) == (text == digits) && (err != nil || got.IndexLastUpdateTimestamp == n), "%q: %v, %v", text, got, err)
		}
	}
}
