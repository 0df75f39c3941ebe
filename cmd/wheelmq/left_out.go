package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// leftOut collects the broker groups that a command could not include.
type leftOut struct {
	out io.Writer

	mu      sync.Mutex // guards brokers and out
	brokers []string
}

// add names a broker group to the user, once.
func (l *leftOut) add(broker string, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.brokers, broker) {
		l.brokers = append(l.brokers, broker)
		fmt.Fprintln(l.out, oneLine(fmt.Sprintf("%s is left out: %v", broker, cause)))
	}
}

// take returns an error that names the broker groups, or nil if there are none, and forgets them.
func (l *leftOut) take() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	brokers := l.brokers
	l.brokers = nil
	if len(brokers) == 0 {
		return nil
	}
	return &exitError{exitDown, fmt.Errorf("the command did not cover %s: run wheelmq cluster, then repeat it", strings.Join(brokers, ", "))}
}
