//go:build unix

package store

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// TestStore_CutFile_StopsTheStoreNotTheProcess cuts the log file below a mapping, as an operator
// may by mistake: writing there is a bus error. Windows refuses to shorten a mapped file.
func TestStore_CutFile_StopsTheStoreNotTheProcess(t *testing.T) {
	t.Parallel()
	opts := quietOptions(t.TempDir())
	s := started(t, opts)
	require.Equal(t, putTo(s, 0, false).Status, PutOK)
	require.NoError(t, os.Truncate(filepath.Join(opts.Dir, "commitlog", fmt.Sprintf("%020d", 0)), 0))
	res := putTo(s, 0, false)
	assert.Equal(t, res.Status, ServiceNotAvailable, res)
	assert.Contains(t, res.Reason, errFault.Error())
	assert.Error(t, s.Writable(), "the store still takes records")
	assert.Error(t, s.Close(), "Close does not tell")
}
