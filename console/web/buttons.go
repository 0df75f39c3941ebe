package web

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// buttons has the actions that have a Button, by the name of the act or screen behind the button.
var buttons = make(map[string]*operations.Action)

func init() {
	for _, action := range operations.Actions() {
		if action.Button.On != "" {
			addButton(action)
		}
	}
}

func addButton(action *operations.Action) {
	name, b := strings.ReplaceAll(action.Path(), "/", "-"), action.Button
	if _, taken := acts[name]; taken && action.Changes() {
		panic("web: two acts are named " + name)
	}
	if action.Changes() {
		acts[name] = act{action: action, next: b.On, question: b.Question, done: b.Done}
	} else {
		name = "show-" + name
		screens[name] = screen{covers: action.Covers, title: b.Label, section: b.On + "s", template: "result", load: loadResult}
	}
	buttons[name] = action
}

// Buttons returns the actions that have a button.
func (*request) Buttons() map[string]*operations.Action { return buttons }

// loadResult performs an action that only reads, and returns the members of the result.
func loadResult(r *request) (any, error) {
	if buttons[r.Name].Lists && !r.Visitor.MayRead("") {
		return nil, errHidden
	}
	result, err := resultOf[any](r, buttons[r.Name], nil)
	encoded, _ := json.Marshal(result) // plain data cannot fail
	var members map[string]json.RawMessage
	err = cmp.Or(err, json.Unmarshal(encoded, &members))
	return members, err
}
