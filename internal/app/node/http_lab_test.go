package node_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const listType = "application/vnd.wheelmq.list+json"

// httpMessage has the members of all messages in answers.
type httpMessage struct {
	MsgID, Handle, Name, Tags, Keys, MessageGroup, Text, Compressed string

	DueMs, DelayMs int64
	ReconsumeTimes int
	Duplicate      bool
	Properties     map[string]string
	Body           []byte
}

// httpAnswer has the members of all answers below /api/v1/.
type httpAnswer struct {
	httpMessage
	Kind, Detail              string
	Messages, Stored, Retries []httpMessage
	Settled                   []string
	Failed                    []struct{ Handle, Kind string }
	LeftOut                   []struct{ Broker, Reason string }

	status int
	header http.Header
}

// A caller uses /api/v1/ as curl does.
type caller struct {
	t          *testing.T
	addr, user string
	header     []string // names and values
}

func (g guarded) caller(user string) caller { return caller{t: g.t, addr: g.HTTPAddr(), user: user} }

func (c caller) with(header ...string) caller {
	c.header = header
	return c
}

// try makes a request such as "POST T/messages?delay=1s".
func (c caller) try(ctx context.Context, line, body string) (a httpAnswer, err error) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(ctx, method, "http://"+c.addr+"/api/v1/topics/"+path, strings.NewReader(body))
	if err != nil {
		return a, err
	}
	r.Close = true
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(c.header); i += 2 {
		r.Header.Set(c.header[i], c.header[i+1])
	}
	if c.user != "" {
		r.SetBasicAuth(c.user, password)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return a, err
	}
	defer response.Body.Close()
	a.status, a.header = response.StatusCode, response.Header
	text, err := io.ReadAll(response.Body)
	if err != nil || a.status == http.StatusNoContent {
		return a, err
	}
	return a, json.Unmarshal(text, &a)
}

func (c caller) want(status int, line, body string) httpAnswer {
	c.t.Helper()
	ctx, cancel := await.Context()
	defer cancel()
	a, err := c.try(ctx, line, body)
	require.NoError(c.t, err, line)
	require.Equal(c.t, a.status, status, "%s: %s", line, a.Detail)
	if contentType := a.header.Get("Content-Type"); status >= 400 && contentType != "application/problem+json" {
		c.t.Errorf("%s: the error has the content type %s", line, contentType)
	}
	return a
}

func (c caller) refused(status int, line, body, says string) httpAnswer {
	c.t.Helper()
	a := c.want(status, line, body)
	assert.Contains(c.t, a.Detail, says, line)
	return a
}

func (c caller) send(query, body string) httpAnswer {
	c.t.Helper()
	return c.want(http.StatusCreated, "POST T/messages?"+query, body)
}

// receive waits for one message of T for the group G.
func (c caller) receive() httpMessage {
	c.t.Helper()
	got := c.want(http.StatusOK, "POST T/groups/G/receive?wait=60s", "").Messages
	require.Len(c.t, got, 1, "received")
	return got[0]
}

func (c caller) receiveNothing(query string) {
	c.t.Helper()
	require.Len(c.t, c.want(http.StatusOK, "POST T/groups/G/receive?"+query, "").Messages, 0, "received")
}

func (c caller) ack(m httpMessage) {
	c.t.Helper()
	c.want(http.StatusOK, "POST T/groups/G/ack?handle="+m.Handle, "")
}

// poll starts a receive. Its answer has no status if it failed.
func (c caller) poll(ctx context.Context) <-chan httpAnswer {
	answer := make(chan httpAnswer, 1)
	go func() {
		a, _ := c.try(ctx, "POST T/groups/G/receive?wait=60s", "")
		answer <- a
	}()
	return answer
}
