package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestRefusedCodesSayWhy(t *testing.T) {
	t.Parallel()
	routes := processor.Refused()
	require.NotEqual(t, len(routes), 0, "nothing is refused")
	router := quietRouter(routes)
	for _, route := range routes {
		var ex remoting.Exchange
		ex.Begin(&conn{})
		ex.Req.Code = route.Code
		router.Serve(&ex)
		assert.NotEqual(t, ex.Reply.Code, remoting.Success, "%s succeeds", route.Name)
		assert.Contains(t, ex.Reply.Remark, route.Note, "%s: remark", route.Name)
		assert.Equal(t, route.Status, remoting.Refused, route.Name)
		assert.NotEqual(t, route.Note, "", route.Name)
	}
}
