package main

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// troublemaker clears a terminal, forges a line and a column, reverses the text and is not UTF-8.
const troublemaker = "marker\x1b[2J\u009b\u202e\r\nforged\t<script>$(true)\xff"

func wantInert(t *testing.T, source, output string) {
	t.Helper()
	if !utf8.ValidString(output) || strings.ContainsAny(output, "\x1b\u009b\u202e\r\t") || strings.Contains(output, "\nforged") {
		t.Errorf("%s passes control characters on:\n%q", source, output)
	}
}

// joinAsTroublemaker registers a consumer and commits offsets under hostile names.
func joinAsTroublemaker(t *testing.T, broker string) {
	t.Helper()
	conn := must(client.Dial(t.Context(), broker))(t)
	t.Cleanup(func() { _ = conn.Close() })
	inJSON := strings.NewReplacer("\x1b", `\u001b`, "\r", `\r`, "\n", `\n`, "\t", `\t`).Replace
	for _, group := range []string{"readers", troublemaker} {
		heartbeat := fmt.Sprintf(`{"clientID":"%s","consumerDataSet":[{"groupName":"%s","consumeType":"CONSUME_PASSIVELY",`+
			`"messageModel":"CLUSTERING","subscriptionDataSet":[{"topic":"orders","subString":"%[1]s"}]}]}`,
			inJSON(troublemaker), inJSON(group))
		var commit remoting.ExtWriter
		remoting.EncodeHeader(&commit, &remoting.UpdateConsumerOffsetRequest{ConsumerGroup: []byte(group), Topic: []byte("orders")})
		// The broker may refuse the hostile group.
		for _, code := range []int32{remoting.HeartBeat, remoting.UpdateConsumerOffset} {
			must(conn.Exchange(t.Context(), code, &commit, []byte(heartbeat)))(t)
		}
	}
}

func TestUserTextStaysText(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startServer(t, onLoopback("serve", "--store="+dir)...)
	namesrv := "--namesrv=" + s.ready.NameServer
	send := []string{"send", namesrv, "orders", troublemaker, "--tags", troublemaker, "--keys", troublemaker, "-p", troublemaker + "=" + troublemaker}
	id := regexp.MustCompile(`[0-9A-F]{32,}`).FindString(succeeds(t, send...))
	succeeds(t, append(send, "--in=1h")...)
	joinAsTroublemaker(t, s.ready.Broker)

	shows := func(args ...string) {
		t.Helper()
		_, output := execute(args...)
		wantInert(t, fmt.Sprintf("%q", args), output)
		assert.Contains(t, output, "marker", "%q does not show the text", args)
	}
	for _, format := range []string{"--json=false", "--json"} {
		shows("tail", namesrv, format, "orders")
		shows("tail", namesrv, format, troublemaker)
		shows("msg", namesrv, format, id)
		shows("groups", namesrv, format, "readers")
		shows("doctor", namesrv, format, troublemaker)
		shows("timers", "list", "--http="+s.ready.HTTP, format)
	}
	for _, args := range [][]string{{"why", namesrv, id}, {"lag", namesrv}, {"groups", namesrv}} {
		wantInert(t, args[0], succeeds(t, args...))
	}

	reply, err := http.Get("http://" + s.ready.HTTP + "/metrics")
	require.NoError(t, err)
	defer reply.Body.Close()
	metrics, err := io.ReadAll(reply.Body)
	require.NoError(t, err, "%.300s", metrics)
	assert.Equal(t, reply.StatusCode, http.StatusOK, "%s: %.300s", reply.Status, metrics)
	wantInert(t, "/metrics", string(metrics))
	wantInert(t, "the log", s.stop(t))
	shows("timers", "list", "--store="+dir)
	wantInert(t, "store inspect", succeeds(t, "store", "inspect", dir))
}
