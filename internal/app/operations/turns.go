package operations

import (
	"context"
	"fmt"
	"io"
	"sync"
)

// A server gets one turn of each kind for every bytesPerTurn of its memory limit.
const bytesPerTurn, fewestTurns = 256 << 20, 2

// Turns bounds how many requests hold pages of messages at once. Nil Turns bound nothing.
type Turns chan struct{}

// NewTurns returns the turns of a server with a memory limit in bytes.
func NewTurns(memoryLimit int64) Turns {
	return make(Turns, max(fewestTurns, memoryLimit/bytesPerTurn))
}

// Take waits for a turn. end may be called more than once.
func (t Turns) Take(ctx context.Context) (end func(), err error) {
	if t == nil {
		return func() {}, nil
	}
	select {
	case t <- struct{}{}:
		return sync.OnceFunc(func() { <-t }), nil
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for other lists of messages: %w", ctx.Err())
	}
}

// DefineList is Define for an operation whose output holds the bodies of messages. A Server runs it in one of Local.Lists.
func DefineList[In, Out any](name string, run func(context.Context, Target, In) (Out, error)) Operation[In, Out] {
	op := Define(name, run)
	serve := procedures[name]
	procedures[name] = func(ctx context.Context, t Target, input []byte, output io.Writer) error {
		end, err := t.Lists.Take(ctx)
		if err != nil {
			return err
		}
		defer end()
		return serve(ctx, t, input, output)
	}
	return op
}
