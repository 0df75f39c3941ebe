package operations

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/control"
)

type namedChange struct {
	Topic, Key string
	To         control.NamedChange `json:",omitzero"`
}

func defineByName(
	name string, do func(c *control.Control, ctx context.Context, topic, key string) (control.NamedTimer, error),
) Operation[namedChange, control.NamedTimer] {
	return defineChange(name, func(ctx context.Context, t Target, c namedChange) (control.NamedTimer, error) {
		return do(t.Control, ctx, c.Topic, c.Key)
	})
}

var (
	listNamed = Define("named", func(ctx context.Context, t Target, f control.NamedFilter) (control.NamedPage, error) {
		return t.Control.NamedTimers(ctx, f)
	})
	pauseNamed  = defineByName("named-pause", (*control.Control).PauseNamed)
	resumeNamed = defineByName("named-resume", (*control.Control).ResumeNamed)
	endNamed    = defineByName("named-end", func(c *control.Control, ctx context.Context, topic, key string) (control.NamedTimer, error) {
		return control.NamedTimer{}, c.EndNamed(ctx, topic, key)
	})
	changeNamed = defineChange("named-change", func(ctx context.Context, t Target, c namedChange) (control.NamedTimer, error) {
		return t.Control.ChangeNamed(ctx, c.Topic, c.Key, c.To)
	})
)

func byName(a, b control.NamedTimer) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Key, b.Key))
}

// NamedTimers implements Operator. A name that several groups have is listed for each, on one page.
func (v *View) NamedTimers(ctx context.Context, f control.NamedFilter) (control.NamedPage, error) {
	v.NameOutsiders(f.Topic)
	parts, err := listNamed.All(ctx, v, f)
	page, more := control.NamedPage{Timers: []control.NamedTimer{}}, false
	for _, part := range parts {
		for _, t := range part.Output.Timers {
			page.Timers = append(page.Timers, v.located(t, part.Member))
		}
		page.Total += part.Output.Total
		page.TotalCapped = page.TotalCapped || part.Output.TotalCapped
		more = more || part.Output.Next != ""
	}
	slices.SortStableFunc(page.Timers, byName)
	end := len(page.Timers)
	if f.Limit > 0 {
		end = min(end, f.Limit)
	}
	for end < len(page.Timers) && byName(page.Timers[end-1], page.Timers[end]) == 0 {
		end++
	}
	if end > 0 && (more || end < len(page.Timers)) {
		page.Timers, page.Next = page.Timers[:end], page.Timers[end-1].Cursor()
	}
	return page, err
}

func (v *View) located(t control.NamedTimer, m *Member) control.NamedTimer {
	t.ID = v.qualify(t.ID, m)
	return t
}

// NamedTimer works like the method of control.Control.
func (v *View) NamedTimer(ctx context.Context, topic, key string) (control.NamedTimer, error) {
	page, err := v.NamedTimers(ctx, control.NamedFilter{Topic: topic, KeyPrefix: key, WholeKey: true, Limit: 1})
	if err != nil {
		return control.NamedTimer{}, err
	}
	if len(page.Timers) == 0 || page.Timers[0].Topic != topic || page.Timers[0].Key != key {
		return control.NamedTimer{}, v.Doubt(fmt.Errorf("timer %q of topic %q: %w", key, topic, control.ErrNotFound))
	}
	return page.Timers[0], nil
}

// changeByName changes a named timer on every group that has it.
func (v *View) changeByName(ctx context.Context, op Operation[namedChange, control.NamedTimer], c namedChange) (control.NamedTimer, error) {
	v.NameOutsiders(c.Topic)
	parts, err := op.All(ctx, v, c)
	if err != nil {
		return control.NamedTimer{}, err
	}
	return v.located(parts[0].Output, parts[0].Member), nil
}

// PauseNamed implements Operator.
func (v *View) PauseNamed(ctx context.Context, topic, key string) (control.NamedTimer, error) {
	return v.changeByName(ctx, pauseNamed, namedChange{Topic: topic, Key: key})
}

// ResumeNamed implements Operator.
func (v *View) ResumeNamed(ctx context.Context, topic, key string) (control.NamedTimer, error) {
	return v.changeByName(ctx, resumeNamed, namedChange{Topic: topic, Key: key})
}

// ChangeNamed implements Operator.
func (v *View) ChangeNamed(ctx context.Context, topic, key string, to control.NamedChange) (control.NamedTimer, error) {
	return v.changeByName(ctx, changeNamed, namedChange{topic, key, to})
}

// EndNamed implements Operator.
func (v *View) EndNamed(ctx context.Context, topic, key string) error {
	_, err := v.changeByName(ctx, endNamed, namedChange{Topic: topic, Key: key})
	return err
}
