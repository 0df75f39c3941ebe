package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestProxyFileKeepsItsProtection(t *testing.T) {
	proxyFile, brokerFile := filepath.Join(t.TempDir(), "rmq-proxy.json"), filepath.Join(t.TempDir(), "broker.conf")
	for path, content := range map[string]string{
		proxyFile:  `{"authenticationEnabled": true}`,
		brokerFile: "authenticationEnabled=false",
	} {
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}
	f := flags{file: brokerFile, proxy: proxyFlags{file: proxyFile}}
	_, err := f.load(new(cobra.Command), parts{}, false)
	assert.ErrorContains(t, err, "turns off")
}

func TestConfigPrintHidesPasswords(t *testing.T) {
	code, out := execute("config", "print", `initAuthenticationUser={"username":"u","password":"hush"}`,
		`innerClientAuthenticationCredentials={"accessKey":"u","secretKey":"hush"}`)
	assert.Equal(t, code, 0, out)
	assert.False(t, strings.Contains(out, "hush"), "exit code %d: %s", code, out)
}
