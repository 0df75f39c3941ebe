package region

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// Sealed is an owner's word about one of its files: the first Length bytes are all that a recovery needs, and a copy of
// them that was taken under the same Version serves as well. A Version names one file and one Length, and is never
// given again once the file has changed.
type Sealed struct {
	Name    string
	Version string
	Length  int64
}

// MarkModified sets the modification time of r's file, which a write to the mapping need not do.
func MarkModified(r Region) error {
	if file, ok := CacheOf(r).(*osRegion); ok {
		if err := osfile.Touch(file.path); err != nil {
			return fmt.Errorf("region: set the time of %s: %w", file.path, err)
		}
	}
	return nil
}
