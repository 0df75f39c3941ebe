package httpapi

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/store/backup"
)

func TestEveryOperationSaysWhichBrokersItCovers(t *testing.T) {
	a := Operations(Options{Backup: func() (*backup.Snapshot, error) { return nil, nil }})
	for _, r := range a.routes {
		assert.NotEqual(t, r.covers, 0, "%s %s does not say which brokers it covers", r.method, r.path)
	}
}
