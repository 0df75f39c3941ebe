package remoting_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

func TestGroupRetryPolicy(t *testing.T) {
	const exponential = `{"type":"EXPONENTIAL","exponentialRetryPolicy":`
	for body, want := range map[string]string{
		`{}`:                                    "10s 30s 1m0s 2h0m0s",
		`{"type":"EXPONENTIAL"}`:                "10s 30s 1m0s 2h0m0s",
		`{"customizedRetryPolicy":{}}`:          "10s 30s 1m0s 2h0m0s",
		`{"customizedRetryPolicy":{"next":[]}}`: "10s 30s 1m0s 2h0m0s",
		`{"customizedRetryPolicy":{"next":[7000,9000]}}`:          "7s 9s 9s 9s",
		`{"customizedRetryPolicy":{"next":[-1]}}`:                 "a delay is negative",
		exponential + `{}}`:                                       "5s 10s 20s 2h0m0s",
		exponential + `{"initial":0}}`:                            "0s 0s 0s 0s",
		exponential + `{"initial":100,"max":800,"multiplier":3}}`: "100ms 300ms 800ms 800ms",
		exponential + `{"multiplier":0}}`:                         "the multiplier is less than 1",
		`{"type":"LINEAR"}`:                                       `type "LINEAR" is neither CUSTOMIZED nor EXPONENTIAL`,
	} {
		p := remoting.DefaultSubscriptionGroupConfig("G").GroupRetryPolicy
		require.NoError(t, fastjson.Unmarshal([]byte(body), &p), body)
		got := fmt.Sprint(p.Delay(0), p.Delay(1), p.Delay(2), p.Delay(math.MaxInt32))
		if err := p.Validate(); err != nil {
			got = err.Error()
		}
		assert.Equal(t, got, want, body)
	}
}
