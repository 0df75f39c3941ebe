package wire

import (
	"cmp"
	"math"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// Query asks for messages by key.
type Query struct {
	Topic, Key string
	// IndexType is K, U or T; empty leaves it out, as old clients do.
	IndexType string
	// Unique is the value of _UNIQUE_KEY_QUERY; empty leaves it out.
	Unique string
	// MaxNum 0 means 32; Begin and End are store timestamps in ms, End 0 means any.
	MaxNum     int
	Begin, End int64
}

// Query sends QUERY_MESSAGE (12) and returns what was found, with the answer.
func (c *Conn) Query(tb testing.TB, q Query) ([]Message, *Frame) {
	tb.Helper()
	header := map[string]string{
		"topic": q.Topic, "key": q.Key, "maxNum": strconv.Itoa(cmp.Or(q.MaxNum, 32)),
		"beginTimestamp": strconv.FormatInt(q.Begin, 10), "endTimestamp": strconv.FormatInt(cmp.Or(q.End, math.MaxInt64), 10),
	}
	if q.IndexType != "" {
		header["indexType"] = q.IndexType
	}
	if q.Unique != "" {
		header["_UNIQUE_KEY_QUERY"] = q.Unique
	}
	answer := c.Call(tb, QueryMessage, header, nil)
	return require.Value(Messages(answer.Body))(tb), answer
}

// View reads a message by its CommitLog offset (33).
func (c *Conn) View(tb testing.TB, offset int64) (Message, *Frame) {
	tb.Helper()
	answer := c.Call(tb, ViewMessageByID, map[string]string{"offset": strconv.FormatInt(offset, 10)}, nil)
	if answer.Code != Success {
		return Message{}, answer
	}
	list := require.Value(Messages(answer.Body))(tb)
	require.Len(tb, list, 1, "view of %d", offset)
	return list[0], answer
}

// MustView is View that ends the test unless the code is 0.
func (c *Conn) MustView(tb testing.TB, offset int64) Message {
	tb.Helper()
	m, answer := c.View(tb, offset)
	require.Equal(tb, answer.Code, Success, "view of %d: %v", offset, answer)
	return m
}
