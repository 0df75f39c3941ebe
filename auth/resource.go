package auth

import (
	"slices"
	"strings"
)

// Actions is a set of actions. Bit n stands for the action that RocketMQ stores as n.
type Actions uint16

// The actions. All in a policy matches every action. Any is a name that RocketMQ knows and no policy may use.
const (
	All Actions = 2 << iota
	Any
	Pub
	Sub
	Create
	Update
	Delete
	Get
	List
)

var actionNames = []string{"All", "Any", "Pub", "Sub", "Create", "Update", "Delete", "Get", "List"}

// ParseAction returns the action with a name, in any letter case.
func ParseAction(name string) (Actions, bool) {
	i := indexFold(actionNames, strings.TrimSpace(name))
	if i < 0 {
		return 0, false
	}
	return All << i, true
}

// String returns the names of the actions, separated by "|".
func (a Actions) String() string {
	var names []string
	for i, name := range actionNames {
		if a&(All<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, "|")
}

// ResourceType is a kind of resource, numbered as RocketMQ stores it.
type ResourceType uint8

// The resource types.
const (
	AnyType ResourceType = iota + 1
	Cluster
	Namespace
	Topic
	Group
)

var typeNames = []string{"Any", "Cluster", "Namespace", "Topic", "Group"}

// String returns RocketMQ's name of the type.
func (t ResourceType) String() string { return typeNames[t-AnyType] }

// Pattern is the way a Resource matches names, numbered as RocketMQ stores it.
type Pattern uint8

// The patterns.
const (
	AnyName Pattern = iota + 1
	Literal
	Prefix
)

// A Resource selects topics, groups or clusters.
type Resource struct {
	Type    ResourceType
	Pattern Pattern
	Name    string // empty with AnyName
}

// ParseResource parses "*", "Type:*", "Type:prefix*" or "Type:name". It rejects an asterisk anywhere else:
// such an entry would match nothing, or more than it says.
func ParseResource(text string) (Resource, bool) {
	if text = strings.TrimSpace(text); text == "*" {
		return Resource{Type: AnyType, Pattern: AnyName}, true
	}
	typeName, name, _ := strings.Cut(text, ":")
	i := indexFold(typeNames, typeName)
	name, starred := strings.CutSuffix(strings.TrimSpace(name), "*")
	r := Resource{Type: AnyType + ResourceType(i), Pattern: Literal, Name: name}
	switch {
	case i <= 0 || strings.Contains(name, "*") || (name == "" && !starred):
		return Resource{}, false
	case name == "":
		r.Pattern = AnyName
	case starred:
		r.Pattern = Prefix
	}
	return r, true
}

// String returns the form that ParseResource reads.
func (r Resource) String() string {
	switch {
	case r.Type == AnyType:
		return "*"
	case r.Pattern == Literal:
		return r.Type.String() + ":" + r.Name
	}
	return r.Type.String() + ":" + r.Name + "*"
}

func indexFold(names []string, name string) int {
	return slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}
