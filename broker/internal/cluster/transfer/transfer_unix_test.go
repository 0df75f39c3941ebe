//go:build unix

package transfer_test

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func TestFlush_WaitsForAnUnreadablePage(t *testing.T) {
	for _, dir := range []string{"commitlog", "consumequeue/" + message.TopicTimer + "/0"} {
		t.Run(strings.Split(dir, "/")[0], func(t *testing.T) {
			source, target := pair(rig.New(t), rig.New(t))
			give(source, "m")
			file := require.Value(source.Store.FS().Open(dir+"/00000000000000000000", 0))(t).Bytes()
			require.NoError(t, unix.Mprotect(file, unix.PROT_NONE))
			err := source.Transfer.Flush(t.Context(), "")
			require.NoError(t, unix.Mprotect(file, unix.PROT_READ|unix.PROT_WRITE))
			require.NoError(t, source.Transfer.Flush(t.Context(), ""))
			require.EqualSlices(t, target.Bodies(message.TopicTimer), []string{"m"})
			require.ErrorContains(t, err, "a page cannot be read")
		})
	}
}
