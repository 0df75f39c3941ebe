package signature_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/hex"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Each line of frames.txt holds a client, its secret, and a frame that it sent to RocketMQ.
func TestRecordedRequests(t *testing.T) {
	data := require.Value(os.ReadFile("testdata/frames.txt"))(t)
	for line := range strings.Lines(string(data)) {
		columns := strings.Fields(line)
		frame, _ := hex.DecodeString(columns[2])
		var cmd remoting.Command
		require.NoError(t, remoting.Decode(frame, &cmd))
		key := signature.NewKey(columns[1])
		_, token := cmd.Ext.Get(signature.FieldSecurityToken)
		if unsigned := token && columns[0] == "go"; key.Verify(&cmd) == unsigned || key.VerifyWithoutToken(&cmd) != unsigned {
			t.Errorf("%s, code %d: the signature does not verify", columns[0], cmd.Code)
		}
		if signature.NewKey("another").Verify(&cmd) {
			t.Errorf("%s, code %d: another key verifies it", columns[0], cmd.Code)
		}
	}
}

// One key serves all runs, so a field order kept from the request before must never be trusted.
func TestSignFollowsTheDefinition(t *testing.T) {
	key := signature.NewKey("secret")
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.MapOf(rapid.StringMatching(`[a-cB_]{0,2}`), rapid.IntRange(0, 1500)).Draw(t, "fields")
		fields := map[string]string{"AccessKey": "user"}
		cmd := remoting.Command{Body: rapid.SliceOf(rapid.Byte()).Draw(t, "body")}
		for _, name := range rapid.Permutation(slices.Sorted(maps.Keys(sizes))).Draw(t, "order") {
			fields[name] = strings.Repeat(name+".", sizes[name])
			cmd.Ext.Set(name, fields[name])
		}
		mac := hmac.New(sha1.New, []byte("secret"))
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			mac.Write([]byte(fields[name]))
		}
		mac.Write(cmd.Body)
		key.Sign(&cmd, "user")
		got, _ := cmd.Ext.Get("Signature")
		require.True(t, string(got) == base64.StdEncoding.EncodeToString(mac.Sum(nil)) && key.Verify(&cmd), "wrong signature %s", got)
	})
}

func TestChangedRequestsFail(t *testing.T) {
	key := signature.NewKey("secret")
	for name, change := range map[string]func(*remoting.Command){
		"body":                 func(c *remoting.Command) { c.Body = []byte("x") },
		"new field":            func(c *remoting.Command) { c.Ext.Set("b", "T2") },
		"repeated empty field": func(c *remoting.Command) { c.Ext.Set("topic", "") },
		"unique key query":     func(c *remoting.Command) { c.Ext.Set("_UNIQUE_KEY_QUERY", "true") },
		"no fields":            func(c *remoting.Command) { c.Ext.Reset() },
		"too many fields": func(c *remoting.Command) {
			for i := range signature.MaxFields {
				c.Ext.Set(strconv.Itoa(i), "")
			}
		},
	} {
		cmd := remoting.Command{Version: remoting.Version}
		cmd.Ext.Set("topic", "T1")
		key.Sign(&cmd, "user")
		change(&cmd)
		assert.True(t, !key.Verify(&cmd) && !key.VerifyWithoutToken(&cmd), "%s: accepted", name)
	}
}
