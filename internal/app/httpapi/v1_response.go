package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting"
)

var jsonTypes, problemTypes = []string{jsonType}, []string{"application/problem+json"}

func (c *messageCall) begin(status int, contentType []string) {
	c.status = status
	if contentType != nil {
		c.responseHeader["Content-Type"] = contentType
	}
	c.w.WriteHeader(status)
}

// encode writes one JSON value and a line break.
func (c *messageCall) encode(value any) error {
	enc := json.NewEncoder(c.w)
	enc.SetEscapeHTML(false)
	return enc.Encode(value)
}

func (c *messageCall) respond(status int, value any) error {
	c.begin(status, jsonTypes)
	return c.encode(value)
}

// dueTime is an instant for programs and for people.
type dueTime struct {
	DueMs int64     `json:"dueMs,omitempty"`
	Due   time.Time `json:"due,omitzero"`
}

func dueAt(ms int64) dueTime {
	if ms <= 0 {
		return dueTime{}
	}
	return dueTime{ms, convert.Timestamp(ms).AsTime()}
}

// problemDetails is an error with an HTTP status. Below MessagesPrefix it is the answer, in the form of RFC 9457.
type problemDetails struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Kind   string `json:"kind"`

	// These say what a request has done in spite of the error.
	Stored  []sent   `json:"stored,omitzero"`
	Settled []string `json:"settled,omitzero"`
	Failed  []failed `json:"failed,omitzero"`
}

// Error implements error.
func (p *problemDetails) Error() string { return p.Detail }

func details(status int, kind, text string) *problemDetails {
	return &problemDetails{Title: http.StatusText(status), Status: status, Detail: text, Kind: kind}
}

func unavailable(text string) *problemDetails {
	return details(http.StatusServiceUnavailable, "unavailable", text)
}

// Refuse answers a request below MessagesPrefix that the port does not pass on.
func Refuse(w http.ResponseWriter, status int, kind, text string) {
	c := messageCall{request: request{responseHeader: w.Header()}, w: w}
	c.begin(status, problemTypes)
	_ = c.encode(details(status, kind, text)) // it fails only if the client has left
}

func (m *Messages) fail(c *messageCall, err error) {
	if c.status != 0 {
		m.log.WithError(err).Debug("cannot write a response of " + m.guard.name)
		return
	}
	p := c.detailsOf(err)
	switch p.Status {
	case http.StatusUnauthorized:
		scheme := "Bearer"
		if m.Users != nil {
			scheme = httpauth.Challenge
		}
		c.responseHeader.Set("WWW-Authenticate", scheme)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		c.responseHeader.Set("Retry-After", "1")
	}
	c.begin(p.Status, problemTypes)
	if err := c.encode(p); err != nil {
		m.fail(c, err)
	}
}

// detailsOf classifies an error of this package, of access control or of the proxy.
func (c *messageCall) detailsOf(err error) *problemDetails {
	if p, ok := errors.AsType[*problemDetails](err); ok {
		return new(*p) // the caller adds to the result, and some errors are shared
	}
	if _, refused := errors.AsType[*auth.Refusal](err); refused {
		return details(httpauth.Explain(c.caller.Known(), err))
	}
	status := convert.Status(err)
	switch code, text := status.Code, status.Message; {
	case errors.Is(err, backend.ErrClientRefused):
		return details(http.StatusForbidden, "forbidden", text)
	case errors.Is(err, backend.ErrServerRefused):
		return unavailable(text)
	case code == v2.Code_TOPIC_NOT_FOUND && c.direct.LacksBrokers(c.Context()): // a name server that has just started knows no topic
		return unavailable(backend.ErrNoBrokers.Error())
	case code == v2.Code_TOPIC_NOT_FOUND:
		return details(http.StatusNotFound, "not-found", "the topic "+c.topic+" does not exist")
	case code == v2.Code_CONSUMER_GROUP_NOT_FOUND:
		return details(http.StatusNotFound, "not-found", "the group "+c.PathValue("group")+" does not exist")
	case code == v2.Code_ILLEGAL_DELIVERY_TIME && !strings.Contains(text, "timerMaxDelaySec"):
		text, _, _ = strings.Cut(text, ";") // the rest is about RocketMQ's cancels
		return details(http.StatusBadRequest, "invalid", text+"; timerMaxDelaySec sets that limit")
	case code == v2.Code_INVALID_RECEIPT_HANDLE:
		return details(http.StatusConflict, "too-late", text)
	case code == v2.Code_FORBIDDEN, backend.HasCode(err, remoting.NoPermission):
		return details(http.StatusConflict, "refused", text)
	case code/100 == http.StatusRequestEntityTooLarge && code != v2.Code_MESSAGE_BODY_EMPTY: // the codes of gRPC extend those of HTTP
		return details(http.StatusRequestEntityTooLarge, "too-large", text)
	case code/100 == http.StatusTooManyRequests:
		return details(http.StatusTooManyRequests, "limit", text)
	case code < v2.Code_INTERNAL_ERROR, backend.HasCode(err, remoting.InvalidParameter):
		return details(http.StatusBadRequest, "invalid", text)
	case errors.Is(err, context.DeadlineExceeded):
		return details(http.StatusGatewayTimeout, "timeout", text)
	}
	return unavailable(status.Message)
}

// operationFailed classifies an error of package operations. Unlike below /admin/, a group that is down is no conflict.
func operationFailed(err error) error {
	kind, text := operations.KindOf(err), err.Error()
	leftOut := kind.Exit == operations.ExitDown
	// Operations carry this server's credentials, and never those of its client.
	if _, refused := errors.AsType[*remoting.Error](err); (refused || leftOut) && auth.ParseRefusal(text) != nil {
		return unavailable("a broker " + auth.RefusesInner + ": " + text)
	}
	if leftOut || kind.Exit == operations.ExitUnreachable || kind.Name == "busy" || kind.Name == "stopping" {
		return unavailable(text)
	}
	return details(kind.Status, kind.Name, text)
}
