// Package author stores in a record who has cancelled or rescheduled a pending message.
package author

import (
	"context"
	"strings"

	"github.com/wheelmq/wheelmq/message"
)

// Property holds one of the kinds, followed by a name.
const Property = "__WMQ_BY"

// The kinds of authors.
const (
	Request = "request:" // its user and address follow
	Message = "message:" // its ID follows
	Series  = "series:"  // the rule has skipped a run or renewed a pause
)

// CancelSuffix follows the ID of a message without a delay, in the ID of the cancel that goes to the home of its timer key.
const CancelSuffix = "-cancel"

// CommitSuffix follows the ID of a transactional cancel, in the ID of the copy that its commit sends to other broker groups.
const CommitSuffix = "-commit"

// maxName bounds a name, in bytes.
const maxName = 256

// Mark names the author of a record. A change must not fail for that, so a record without room stays as it is.
func Mark(rec *message.Record, kind string, name []byte) {
	var room [2 * maxName]byte
	if len(name) <= maxName && len(rec.Properties)+len(room) <= message.MaxPropertiesLength && (len(name) > 0 || kind == Series) {
		rec.Properties = message.PropertyAppend(rec.Properties, Property, append(append(room[:0], kind...), name...))
	}
}

type contextKey struct{}

// With returns the context of a request by somebody.
func With(ctx context.Context, name string) context.Context {
	// Control characters separate properties.
	return context.WithValue(ctx, contextKey{}, []byte(strings.Map(func(r rune) rune { return max(r, ' ') }, name)))
}

// Of returns who has made a request, or nil.
func Of(ctx context.Context) []byte {
	name, _ := ctx.Value(contextKey{}).([]byte)
	return name
}
