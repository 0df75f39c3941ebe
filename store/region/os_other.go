//go:build !linux

package region

import (
	"errors"
	"os"
)

func zeroRange(*os.File, int, int) error { return errors.ErrUnsupported }

func punchHole(*os.File, int, int) error { return errors.ErrUnsupported }

func populate([]byte) {}

func dropPageEntries([]byte) {}

func populateForReading([]byte) bool { return false }

// dropCached leaves the choice to the system, which takes no advice about a file's pages.
func dropCached(string, int, int) {}
