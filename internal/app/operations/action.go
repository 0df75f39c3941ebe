package operations

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// A Coverage says which brokers an action, a command or a screen speaks of.
type Coverage int

// The coverages. Tests refuse a command or a screen without one.
const (
	NoBroker     Coverage = iota + 1 // runs a server, or works on files
	OneServer                        // the server that is asked, or the group that the user names
	AnyGroup                         // succeeds with one broker group
	AllGroups                        // names the groups that are left out; a command then exits with ExitDown
	JudgesGroups                     // finds out what is wrong with a group, and has exit codes for that
)

// A Right is what the console demands of a visitor. The routes demand ToChange even to read, because they return the
// messages of all topics.
type Right int

// The rights.
const (
	ToRead Right = iota + 1
	ToChange
	ToChangeUsers
	ToTest
)

// An Action is one thing that an operator can ask for: a row of the table that routes, commands and the console share.
type Action struct {
	Route string // the method, and the path below /admin/, such as "POST pending/{id}/fire"
	About string
	// Example has a value for the path's parameter, and a query, such as "17?rate=500". Either may be missing.
	Example string
	Body    string   // an example of the JSON body, if the action demands a body
	OrBody  bool     // a JSON body may replace the query
	Status  int      // of a success; 0 means 200, or 204 for the result None
	Covers  Coverage // AllGroups by default
	Needs   Right    // by default ToRead for a GET, and otherwise ToChange
	Lists   bool     // the result holds the bodies of messages, so the action waits for one of Cluster.Lists

	Button Button // optional

	Parameters []Parameter  // from the tags of the input
	In, Out    reflect.Type // for the OpenAPI document
	// Do performs the action on the groups of a view. The caller must pass on the view's LeftOut.
	Do func(context.Context, *View, Input) (result any, err error)
}

// A Button offers an action in the console. The button of a GET leads to a page with the members of the result.
type Button struct {
	On       string // the screen "topic" or "group", which gives the parameter of that name
	Label    string
	Question string // asked before a change that cannot be undone
	Done     string // shown after a change
}

// table is filled while the package is initialized.
var table []*Action

// Actions returns the table, sorted by path.
func Actions() []*Action {
	return slices.SortedStableFunc(slices.Values(table), func(a, b *Action) int { return cmp.Compare(a.Path(), b.Path()) })
}

// add puts an action into the table. Bind fills In, and Out is an object in JSON.
func add[In, Out any](run func(*View, context.Context, In) (Out, error), a Action) *Action {
	a.Out = reflect.TypeFor[Out]()
	return addUnbound[In](a, func(ctx context.Context, v *View, input Input) (any, error) {
		in, err := Bind[In](input)
		if err != nil {
			return nil, err
		}
		return run(v, ctx, in)
	})
}

// addUnbound puts an action into the table whose work calls Bind itself, after checking the caller's right.
func addUnbound[In any](a Action, do func(context.Context, *View, Input) (any, error)) *Action {
	if a.Method() == http.MethodGet {
		a.Needs = cmp.Or(a.Needs, ToRead)
	}
	a.Needs, a.Covers = cmp.Or(a.Needs, ToChange), cmp.Or(a.Covers, AllGroups)
	a.Parameters, a.Do = ParametersOf[In](a.Route), do
	a.In, a.Out = reflect.TypeFor[In](), cmp.Or(a.Out, reflect.TypeFor[any]())
	table = append(table, &a)
	return &a
}

// Method returns the HTTP method of the route.
func (a *Action) Method() string { return strings.Split(a.Route, " ")[0] }

// Path returns the path of the route below its prefix.
func (a *Action) Path() string { return strings.Split(a.Route, " ")[1] }

// Changes reports whether the action changes something.
func (a *Action) Changes() bool { return a.Needs != ToRead }

// AsksCluster reports whether the action looks beyond the server that is asked.
func (a *Action) AsksCluster() bool { return a.Covers == AllGroups || a.Covers == AnyGroup }

// Report returns a result as a line of JSON, with the member leftOut if the view has left out groups. After a change,
// Report adds the remedies to LeftOut. The report of None is empty unless groups are left out.
func (a *Action) Report(v *View, result any) ([]byte, error) {
	if _, none := result.(None); none && len(v.LeftOut) == 0 {
		return nil, nil
	}
	var object bytes.Buffer
	encoder := json.NewEncoder(&object)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(result); err != nil || len(v.LeftOut) == 0 {
		return object.Bytes(), err
	}
	if a.Changes() && a.Covers == AllGroups {
		for i, l := range v.LeftOut {
			v.LeftOut[i].Remedy = remedyFor(l.Broker)
		}
	}
	open := bytes.TrimSuffix(object.Bytes(), []byte("}\n"))
	if len(open) > len("{") {
		open = append(open, ',')
	}
	list, err := json.Marshal(v.LeftOut)
	return fmt.Appendf(open, "\"leftOut\":%s}\n", list), err
}

// remedyFor says how to make up for a change that has missed a group.
func remedyFor(group string) string {
	if group == UnknownGroups {
		group = "NAME"
	}
	return "repeat the request only with ?broker=" + url.QueryEscape(group) +
		", and without before and beforeByBroker; the other broker groups have made the change"
}

// NonNil makes an empty list encode as [] instead of null.
func NonNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
