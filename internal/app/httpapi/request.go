package httpapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

const (
	// bodyLimit, in bytes, fits a 4 MiB message in base64.
	bodyLimit = 8 << 20
	// decodedLimit bounds the memory that a body takes when it is decoded, bytes. It fits some 100,000 entries.
	decodedLimit = 3 * bodyLimit
	// waitDefault and waitMax bound requests that wait for an event.
	waitDefault, waitMax = 10 * time.Second, time.Hour
	// listDefault is the default length of a returned list.
	listDefault = 1000
)

// request is an HTTP request with a validated query.
type request struct {
	*http.Request
	query          url.Values
	api            *API
	operator       operations.Operator // of the cluster, or of this server
	view           *operations.View    // nil unless the route covers a cluster
	responseHeader http.Header
}

// parseQuery parses the query and rejects unknown parameters, and repeated ones unless they are repeatable.
func parseQuery(r *http.Request, params []string, repeatable ...string) (url.Values, error) {
	if strings.Contains(r.URL.RawQuery, ";") {
		return nil, invalid("the query has a semicolon: write it as %%3B in a value, and separate parameters with &")
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if _, badEscape := errors.AsType[url.EscapeError](err); badEscape {
		return nil, invalid("the query: %v: %% is written %%25 in a URL", err)
	}
	if err != nil {
		return nil, invalid("the query: %v", err)
	}
	for name, values := range query {
		if err := checkName("parameter", name, params); err != nil {
			return nil, err
		}
		if len(values) > 1 && !slices.Contains(repeatable, name) {
			return nil, invalid("the parameter %s occurs %d times", name, len(values))
		}
	}
	return query, nil
}

// checkName rejects an unknown name and suggests the closest known one.
func checkName(what, name string, names []string) error {
	if slices.Contains(names, name) {
		return nil
	}
	switch near := config.Nearest(name, names); {
	case near != "":
		return invalid("unknown %s %q: did you mean %s?", what, name, near)
	case len(names) == 0:
		return invalid("unknown %s %q: none is known here", what, name)
	default:
		return invalid("unknown %s %q: known are %s", what, name, strings.Join(names, ", "))
	}
}

// body reads the body and reports whether there is one.
func (r *request) body() (body []byte, there bool, err error) {
	body, err = io.ReadAll(r.Request.Body)
	if err := checkJSON(body, err); err != nil {
		return nil, false, err
	}
	return body, len(bytes.TrimSpace(body)) > 0, nil
}

// checkJSON refuses a JSON body that is too large or not Unicode, or that was read with another error.
func checkJSON(body []byte, err error) error {
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &problem{http.StatusRequestEntityTooLarge, "too-large",
			"the body is larger than " + strconv.FormatInt(tooLarge.Limit, 10) + " bytes"}
	}
	if err != nil {
		return invalid("the body: %v", err)
	}
	if size := fastjson.Measure(body); size.Bytes > decodedLimit {
		return &problem{http.StatusRequestEntityTooLarge, "too-large",
			"the body lists too much: decoding it takes more than " + strconv.Itoa(decodedLimit) + " bytes"}
	}
	return checkUnicode(body)
}

var errNoBody = invalid("want a JSON body, see openapi.yaml")

// decode reads a required body.
func (r *request) decode(into any) error {
	body, there, err := r.body()
	if err != nil {
		return err
	}
	if !there {
		return errNoBody
	}
	return decodeJSON(body, into)
}

// bodyOrQuery reads arguments from the body or from the query, never from both. Only timeout may accompany a body.
func (r *request) bodyOrQuery(into any, fromQuery func() error) error {
	body, there, err := r.body()
	if err != nil {
		return err
	}
	if !there {
		return fromQuery()
	}
	for name := range r.query {
		if name != "timeout" {
			return invalid("the parameter %s beside a body: give one of the two", name)
		}
	}
	return decodeJSON(body, into)
}

func (r *request) has(name string) bool { return r.query.Has(name) }

// integer reads a non-negative parameter; 0 if absent.
func (r *request) integer(name string) (int64, error) {
	if !r.has(name) {
		return 0, nil
	}
	n, err := strconv.ParseInt(r.query.Get(name), 10, 64)
	if err != nil || n < 0 {
		return 0, invalid("%s=%q: want an integer from 0", name, r.query.Get(name))
	}
	return n, nil
}

// duration reads a parameter with units or in milliseconds.
func (r *request) duration(name string) (time.Duration, error) {
	d, err := parseDuration(r.query.Get(name))
	if err != nil {
		return 0, invalid("%s: %v", name, err)
	}
	return d, nil
}

// flag reads a boolean parameter; false if absent.
func (r *request) flag(name string) (bool, error) {
	switch text := r.query.Get(name); {
	case !r.has(name) || text == "false":
		return false, nil
	case text == "true":
		return true, nil
	default:
		return false, invalid("%s=%q: want true or false", name, text)
	}
}

// limit returns the requested number of entries.
func (r *request) limit() (int, error) {
	if !r.has("limit") {
		return listDefault, nil
	}
	n, err := r.integer("limit")
	return int(min(n, 1<<30)), err
}

// clientTimeout bounds the wait for busy clients by the timeout parameter. Without it the server's default applies.
func (r *request) clientTimeout() (context.Context, context.CancelFunc, error) {
	if !r.has("timeout") {
		return r.Context(), func() {}, nil
	}
	return r.wait()
}

// wait bounds a waiting request by the timeout parameter.
func (r *request) wait() (context.Context, context.CancelFunc, error) {
	d := waitDefault
	if r.has("timeout") {
		var err error
		if d, err = r.duration("timeout"); err != nil {
			return nil, nil, err
		}
	}
	if d > waitMax {
		return nil, nil, invalid("timeout: %v is more than %v", d, waitMax)
	}
	ctx, cancel := context.WithTimeout(r.Context(), d)
	return ctx, cancel, nil
}
