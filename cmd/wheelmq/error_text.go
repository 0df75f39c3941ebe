package main

import (
	"regexp"
	"strings"
)

// packageNames matches the prefixes that Go packages put before their errors.
var packageNames = regexp.MustCompile(`^((` +
	`admin|atomicfile|broker|bulk|client|clock|config|console|control|fastjson|fault|filter|httpapi|inflight|journal|` +
	`offline|offset|park|persist|pop|processor|region|registration|rocketmq|schedule|stats|store|timer|` +
	`transaction|virtualtime|wheelmq): )+`)

// errorText returns the text of err without package names, which mean nothing to an operator. It removes them only
// at the start of each wrapped error, so quoted input stays intact.
func errorText(err error) string {
	var causes []error
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		causes = []error{err.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = err.Unwrap()
	}
	text := err.Error()
	for _, cause := range causes {
		if cause != nil {
			text = strings.Replace(text, cause.Error(), errorText(cause), 1)
		}
	}
	return packageNames.ReplaceAllString(text, "")
}
