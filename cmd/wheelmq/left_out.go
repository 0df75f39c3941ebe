package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// leftOut collects the broker groups that a command could not include.
type leftOut struct {
	out io.Writer

	mu      sync.Mutex // guards out and the fields below
	brokers []string
	causes  []error // in the order of brokers
}

// add names a broker group to the user, once.
func (l *leftOut) add(broker string, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.brokers, broker) {
		l.brokers, l.causes = append(l.brokers, broker), append(l.causes, cause)
		fmt.Fprintln(l.out, oneLine(fmt.Sprintf("%s is left out: %v", broker, cause)))
	}
}

// adopt adds the groups of another collection, which nobody uses any more.
func (l *leftOut) adopt(other *leftOut) {
	for i, broker := range other.brokers {
		l.add(broker, other.causes[i])
	}
}

// doubt returns the error of a command. What it did not find may be with a group that was left out.
func (l *leftOut) doubt(err error) error {
	if exit, ok := errors.AsType[*exitError](err); err != nil && (!ok || exit.code != exitNotFound) {
		return err
	}
	if omitted := l.take(); omitted != nil {
		return &exitError{exitDown, errors.Join(err, omitted)}
	}
	return err
}

// take returns an error that names the broker groups, or nil if there are none, and forgets them.
func (l *leftOut) take() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	brokers := l.brokers
	l.brokers, l.causes = nil, nil
	if len(brokers) == 0 {
		return nil
	}
	return &exitError{exitDown, fmt.Errorf("the command did not cover %s: run wheelmq cluster, then repeat it", strings.Join(brokers, ", "))}
}
