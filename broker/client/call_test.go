package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// asked is a connection whose responses the test supplies.
type asked struct {
	conn
	answer func(ctx context.Context, code int32) (*remoting.Command, error)
}

func (a *asked) Call(ctx context.Context, code int32, _ *remoting.ExtWriter, _ []byte) (*remoting.Command, error) {
	return a.answer(ctx, code)
}

func silent(ctx context.Context, _ int32) (*remoting.Command, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

type heard struct {
	answer *remoting.Command
	err    error
}

func ask(t *testing.T, r *client.Registry, c remoting.Conn, within time.Duration) chan heard {
	t.Helper()
	got := make(chan heard, 1)
	q := client.Question{Code: remoting.GetConsumerRunningInfo, Within: within}
	require.NoError(t, r.Ask(c, &q, func(answer *remoting.Command, err error) { got <- heard{answer, err} }))
	return got
}

func TestAsk(t *testing.T) {
	r := parallelRegistry(t)
	answers := func(_ context.Context, code int32) (*remoting.Command, error) {
		return &remoting.Command{Code: code}, nil
	}
	assert.DeepEqual(t, <-ask(t, r, &asked{answer: answers}, 0), heard{answer: &remoting.Command{Code: remoting.GetConsumerRunningInfo}})
	got := <-ask(t, r, &asked{answer: silent}, time.Millisecond)
	assert.ErrorIs(t, got.err, context.DeadlineExceeded, "a silent client")
	got = <-ask(t, r, &conn{}, 0)
	assert.Error(t, got.err, "a connection without calls answers")
}

func TestCloseEndsCalls(t *testing.T) {
	r := parallelRegistry(t)
	got := ask(t, r, &asked{answer: silent}, time.Hour)
	require.NoError(t, r.Close())
	require.Equal(t, len(got), 1, "calls that Close has waited for")
	assert.ErrorIs(t, (<-got).err, context.Canceled)
	assert.ErrorIs(t, r.Ask(&asked{}, &client.Question{}, nil), client.ErrStopping, "a call after Close")
}
