package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestMetricsPort_PassesFromAControllerToTheFirstBroker(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	start := func(line string) *server {
		return startServer(t, onLoopback(strings.Fields(line+" --store=store metricsExporterType=PROM metricsPromExporterPort="+port)...)...)
	}
	servedBy := func(name string) bool {
		_, body := fetch(t, "GET", "http://127.0.0.1:"+port+"/metrics", "")
		return strings.Contains(body, `server="`+name+`"`)
	}
	controller := start("namesrv metricsLabel=server:controller enableControllerInNamesrv=true controllerDLegerPeers=n0-127.0.0.1:" + freePort(t))
	assert.True(t, servedBy("controller"))
	for _, name := range []string{"first", "second"} {
		start("broker -n " + controller.ready.NameServer + " brokerName=" + name + " metricsLabel=server:" + name)
		assert.True(t, servedBy("first"), "after the %s broker has started", name)
	}
	controller.stop(t)
}
