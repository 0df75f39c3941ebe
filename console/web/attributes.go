package web

import (
	"cmp"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// attributeCard is the data of the template "attributes".
type attributeCard struct {
	Of    control.Owner
	Rows  []attribute.Setting
	Names []string // that may be set
}

func topicAttributes(r *request, name string) (card attributeCard, err error) {
	card = attributeCard{Of: control.Owner{Topic: name}, Names: topic.Attributes().Names()}
	card.Rows, err = r.view.Attributes(r.ctx, card.Of)
	return card, err
}

// attributeOf sets the attribute of the form, or removes the one whose button was pressed.
func attributeOf(r *request) any {
	values, err := attribute.ParseValues(cmp.Or(r.Get("remove"), r.Get("attribute")) + "=" + r.Get("value"))
	if r.Get("value") == "" && r.Get("remove") == "" {
		r.bad = r.invalid("Enter a value.")
	} else if err != nil {
		r.bad = fmt.Errorf("%w: %w", control.ErrInvalid, err)
	}
	return operations.AttributeInput{Values: values}
}

func pauseOf(r *request) any {
	until := cmp.Or(r.instant("until"), subscription.Forever)
	if until <= r.NowMs {
		r.bad = r.invalid("Enter a time in the future.")
	}
	return operations.AttributeInput{Values: subscription.PauseValues(r.Get("member"), until)}
}

func resumptionOf(r *request) any {
	return operations.AttributeInput{Values: subscription.PauseValues(r.Get("member"), 0)}
}
