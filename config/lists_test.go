package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestUserLimits_ReadAsPeopleTypeThem(t *testing.T) {
	for typed, want := range map[string]string{
		"a:5;b:7": "map[a:5 b:7]", " a = 5 ，b：7；": "map[a:5 b:7]", "": "map[]",
		"a:0": "want 1 to", "a:5;a:6": "repeats a user", "a:5 b:7": "is not a user", "a:1k": "is not a user", "5": "is not a user",
	} {
		limits, err := (&config.SendLimits{UserMaxSendTps: typed}).UserLimits()
		if got := fmt.Sprint(limits, err); !strings.Contains(got, want) || strings.HasPrefix(want, "map") != (err == nil) {
			t.Errorf("%q reads as %s, want %s", typed, got, want)
		}
	}
}

func TestMetricsExport_WarnsOfWhatHasNoEffect(t *testing.T) {
	c := config.Default()
	c.MetricsLabel, c.MetricsGrpcExporterHeader = " env：prod; k8s.zone:a,oops,", "Authorization: Basic a:b"
	labels, _ := c.MetricsLabels()
	headers, _ := c.MetricsHeaders()
	got := fmt.Sprint(labels, headers)
	assert.Equal(t, got, "map[env:prod k8s_zone:a] map[authorization:Basic a:b]", "labels and headers")
	for exporter, want := range map[string]string{
		"prom": "1 of the entries of metricsLabel", "1": "without metricsGrpcExporterTarget", "LOG": "want PROM or OTLP_GRPC",
	} {
		c.MetricsExporterType = exporter
		assert.Contains(t, fmt.Sprint(c.Warnings()), want, "%s warns", exporter)
	}
}
