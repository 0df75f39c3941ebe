package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestWarnings_TwoEmbeddedControllersNeedAThirdMachine(t *testing.T) {
	for peers, want := range map[string]bool{"n1-a:9877": false, "n1-a:9877;n2-b:9877": true, "n1-a:9877;n2-b:9877;n3-c:9877": false} {
		_, warnings, err := load(t, "enableControllerInNamesrv=true\ncontrollerDLegerPeers="+peers)
		require.NoError(t, err)
		assert.Equal(t, strings.Contains(fmt.Sprint(warnings), "third machine"), want, peers)
	}
}
