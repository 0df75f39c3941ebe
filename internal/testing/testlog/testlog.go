// Package testlog has the log of tests that do not read it.
package testlog

import (
	"io"

	"github.com/sirupsen/logrus"
)

// Quiet returns a new log that prints nothing.
func Quiet() *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return log
}
