package operations

import (
	"context"
	"slices"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/control"
)

type attributeChange struct {
	Of     control.Owner
	Values attribute.Values
}

var (
	readAttributes = Define("attributes", func(ctx context.Context, t Target, of control.Owner) ([]attribute.Setting, error) {
		return t.Control.Attributes(ctx, of)
	})
	setAttributes = Define("attributes-set", func(ctx context.Context, t Target, c attributeChange) (None, error) {
		return None{}, t.Control.SetAttributes(ctx, c.Of, c.Values)
	})
)

// Attributes lists the attributes of a topic or a group, and says where the members differ.
func (v *View) Attributes(ctx context.Context, of control.Owner) ([]attribute.Setting, error) {
	parts, err := readAttributes.All(ctx, v, of)
	all := make(attribute.ByBroker)
	for _, part := range parts {
		all[part.Name] = make(map[string]string)
		for _, s := range part.Output {
			all[part.Name][s.Name] = s.Value
		}
	}
	return all.Settings(), err
}

// SetAttributes changes attributes on the members that have the topic or the group. The other members get a copy of a
// group, because a consumer's first poll would create the group there without the attributes.
func (v *View) SetAttributes(ctx context.Context, of control.Owner, values attribute.Values) error {
	changed, err := setAttributes.All(ctx, v, attributeChange{of, values})
	if err != nil || of.Group == "" {
		return err
	}
	for _, m := range v.members {
		if v.isLeftOut(m.Name) || slices.ContainsFunc(changed, func(a Answer[None]) bool { return a.Member == m }) {
			continue
		}
		if err := v.adminOf([]*Member{m, changed[0].Member}).SetGroupAttributes(ctx, of.Group, values); err != nil {
			v.leaveOut(m.Name, err)
		}
	}
	return nil
}
