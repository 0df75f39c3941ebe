package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestProxyFileKeepsItsProtection(t *testing.T) {
	proxyFile, brokerFile := filepath.Join(t.TempDir(), "rmq-proxy.json"), filepath.Join(t.TempDir(), "broker.conf")
	for path, content := range map[string]string{
		proxyFile:  `{"authenticationEnabled": true}`,
		brokerFile: "authenticationEnabled=false",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := flags{file: brokerFile, proxy: proxyFlags{file: proxyFile}}
	if _, err := f.load(new(cobra.Command), parts{}, false); err == nil || !strings.Contains(err.Error(), "turns off") {
		t.Errorf("got %v", err)
	}
}

func TestConfigPrintHidesPasswords(t *testing.T) {
	code, out := execute("config", "print", `initAuthenticationUser={"username":"u","password":"hush"}`,
		`innerClientAuthenticationCredentials={"accessKey":"u","secretKey":"hush"}`)
	if code != 0 || strings.Contains(out, "hush") {
		t.Errorf("exit code %d: %s", code, out)
	}
}
