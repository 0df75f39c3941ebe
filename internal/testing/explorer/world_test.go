package explorer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// A world is the servers and the model of one history.
type world struct {
	model
	cluster
	outcome outcome

	step     step
	rand     *rand.Rand
	stepCtx  context.Context // ends with the step
	ctx      context.Context // for its requests
	patience time.Duration
}

// An outcome is what became of a history.
type outcome struct {
	verdict
	steps []step // those that were not skipped
	told  []string
}

// A verdict ends a history, as a panic.
type verdict struct {
	promise string // the broken one
	detail  string
}

// skipped ends a step that has not changed anything, as a panic.
type skipped struct{}

func play(at site, steps []step, patience time.Duration) outcome {
	w := &world{cluster: cluster{site: at}, patience: patience}
	for _, s := range steps {
		if w.take(s) {
			w.outcome.steps = append(w.outcome.steps, s)
		}
	}
	w.take(step{action: finish})
	if err := w.close(); err != nil && w.outcome.verdict == (verdict{}) {
		w.outcome.verdict = verdict{promise: "the servers stop", detail: err.Error()}
	}
	return w.outcome
}

// take does a step and waits until the servers agree with the model.
func (w *world) take(s step) (taken bool) {
	if w.outcome.verdict != (verdict{}) {
		return false
	}
	defer func() {
		switch end := recover().(type) {
		case nil, skipped:
		case verdict:
			w.outcome.verdict, taken = end, true
		default:
			panic(end)
		}
	}()
	var endStep context.CancelFunc
	w.stepCtx, endStep = context.WithCancel(context.Background())
	defer endStep()
	w.renewDeadline()
	w.step, w.rand = s, rand.New(rand.NewPCG(s.seed, 0))
	s.action(w)
	w.settle()
	return true
}

// renewDeadline gives the next requests their full time. The last step asks about every message, which on a busy machine takes
// longer than one deadline.
func (w *world) renewDeadline() {
	ctx, cancel := context.WithTimeout(w.stepCtx, w.patience+await.Request)
	context.AfterFunc(w.stepCtx, cancel)
	w.ctx = ctx
}

// tell adds a line to the story that a failure prints.
func (w *world) tell(format string, args ...any) {
	w.outcome.told = append(w.outcome.told, fmt.Sprintf(format, args...))
}

// need skips the step unless it is possible.
func need(possible bool) {
	if !possible {
		panic(skipped{})
	}
}

// pick skips the step if there is nothing to choose.
func pick[T any](w *world, list ...T) T {
	need(len(list) > 0)
	return list[w.rand.IntN(len(list))]
}

func check(holds bool, promise, format string, args ...any) {
	if !holds {
		panic(verdict{promise: promise, detail: fmt.Sprintf(format, args...)})
	}
}

// must ends the history at an error.
func (w *world) must(err error) { check(err == nil, "a valid request succeeds", "%v", err) }

// result returns what a request has brought, or ends the history at its error.
func result[T any](value T, err error) T {
	check(err == nil, "a valid request succeeds", "%v", err)
	return value
}

// eventually repeats try until it succeeds.
func (w *world) eventually(promise string, try func() error) {
	w.renewDeadline()
	end := time.Now().Add(w.patience)
	for pause := 500 * time.Microsecond; ; pause = min(2*pause, 50*time.Millisecond) {
		last := time.Now().After(end)
		err := try()
		if err == nil {
			return
		}
		check(!last, promise, "%v", err)
		time.Sleep(pause)
	}
}

func errorUnless(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// differ compares two lists in any order.
func differ(got, want []string) error {
	var missing []string
	for _, item := range want {
		if i := slices.Index(got, item); i >= 0 {
			got = slices.Concat(got[:i], got[i+1:])
		} else {
			missing = append(missing, item)
		}
	}
	return errors.Join(errorUnless(len(missing) == 0, "missing %q", missing), errorUnless(len(got) == 0, "too many %q", got))
}
