package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/wire"
)

// probeInterval is the pause between two readiness probes.
const probeInterval = 20 * time.Millisecond

// probeTimeout bounds one probe.
var probeTimeout = await.Scaled(20 * time.Second)

// probeTopic exists on every broker from its start, takes sends from anybody
// and is shown by no client: a probe leaves no topic of its own behind.
const probeTopic = "BenchmarkTest"

// codeServiceNotAvailable means that a broker is up but refuses sends.
const codeServiceNotAvailable = 14

// wantsCredentials matches the answer of a protected broker that is up.
var wantsCredentials = regexp.MustCompile(`username cannot be null|No accessKey is configured`)

var errNotAvailable = errors.New("service not available")

// Send stores one message with the raw request that producers send, and returns
// the offset id that the broker gave it: 16 hex digits of its address and 16 of
// the CommitLog offset. properties is the wire form, key 0x01 value 0x02.
func Send(ctx context.Context, broker, topic string, queueID int, properties string, body []byte) (string, error) {
	header := wire.Send{Topic: topic, QueueID: queueID, Properties: properties, DefaultQueues: 1}.Header()
	header["a"] = "probe" // the producer group
	answer, err := call(ctx, broker, wire.SendMessageV2, header, body)
	if err != nil {
		return "", err
	}
	return answer.Ext["msgId"], nil
}

// probeSend asks the broker to store one small message.
func probeSend(ctx context.Context, broker string) error {
	_, err := Send(ctx, broker, probeTopic, 0, "", []byte("are you there?"))
	return unlessProtected(err)
}

// probeOffset asks the broker for the end of a queue.
func probeOffset(ctx context.Context, broker string) error {
	_, err := call(ctx, broker, wire.GetMaxOffset, wire.Fields("topic=%s queueId=0", probeTopic), nil)
	return unlessProtected(err)
}

// unlessProtected drops the error of a broker that is up and only wants credentials.
func unlessProtected(err error) error {
	if err != nil && wantsCredentials.MatchString(err.Error()) {
		return nil
	}
	return err
}

// probeRoute asks the name server for a route, which it has only once the
// broker has registered.
func probeRoute(ctx context.Context, namesrv string) error {
	_, err := call(ctx, namesrv, wire.GetRouteByTopic, map[string]string{"topic": probeTopic}, nil)
	return err
}

// call sends one request with a JSON header on a connection of its own and
// wants code 0 back.
func call(ctx context.Context, addr string, code int, ext map[string]string, body []byte) (*wire.Frame, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := wire.OpenContext(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	answer, err := conn.Do(ctx, code, ext, body)
	if err != nil {
		return nil, fmt.Errorf("request %d to %s: %w", code, addr, err)
	}
	if answer.Code == codeServiceNotAvailable {
		return nil, fmt.Errorf("request %d to %s: %w: %s", code, addr, errNotAvailable, answer.Remark)
	}
	if answer.Code != 0 {
		return nil, fmt.Errorf("request %d to %s: code %d %s", code, addr, answer.Code, answer.Remark)
	}
	return answer, nil
}

// httpClient keeps no connection, which a server could close during the next request.
var httpClient = http.Client{Timeout: await.Patience, Transport: &http.Transport{DisableKeepAlives: true}}

// HTTP sends a request to host:port/path, and returns the status and the body of the answer.
func HTTP(tb testing.TB, method, where, body string) (status int, text string) {
	tb.Helper()
	request := require.Value(http.NewRequest(method, "http://"+where, strings.NewReader(body)))(tb)
	reply := require.Value(httpClient.Do(request))(tb)
	defer reply.Body.Close()
	return reply.StatusCode, string(require.Value(io.ReadAll(reply.Body))(tb))
}

// Get returns the body of the answer to a GET of host:port/path, whatever its status.
func Get(tb testing.TB, where string) string {
	tb.Helper()
	_, text := HTTP(tb, http.MethodGet, where, "")
	return text
}

// Metric returns the value of a server's first series that has the name, and a text among its labels.
func Metric(tb testing.TB, httpAddr, name, labels string) (value float64, found bool) {
	tb.Helper()
	for line := range strings.Lines(Get(tb, httpAddr+"/metrics")) {
		if series, text, _ := strings.Cut(line, "} "); strings.HasPrefix(series, name+"{") && strings.Contains(series, labels) {
			return require.Value(strconv.ParseFloat(strings.TrimSpace(text), 64))(tb), true
		}
	}
	return 0, false
}
