package main

import (
	"crypto/tls"
	"net/http"
	"os"
	"regexp"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/transport"
)

const keyPasswordEnv = "WHEELMQ_TLS_KEY_PASSWORD"

// hungUp matches how a port that enforces TLS answers plaintext. The error of an action is only text, in which
// Windows names a failed read wsarecv.
var hungUp = regexp.MustCompile(`remoting client: (EOF|.*connection reset|.*wsarecv:)`)

// tlsFlags make a command call a server over TLS. Each flag implies --tls.
type tlsFlags struct {
	enabled, insecure bool
	serverName        string
	files             transport.Files
}

func (f *tlsFlags) add(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.BoolVar(&f.enabled, "tls", false, "use TLS and verify the server's certificate")
	flags.BoolVar(&f.insecure, "tls-insecure", false, "use TLS and accept any certificate")
	flags.StringVar(&f.serverName, "tls-server-name", "", "name to expect in certificates instead of each server's address")
	flags.StringVar(&f.files.Trust, "tls-ca", "", "PEM file of the CA certificates to trust instead of the system's")
	flags.StringVar(&f.files.Cert, "tls-cert", "", "PEM file of a client certificate")
	flags.StringVar(&f.files.Key, "tls-key", "", "PEM file of the client certificate's private key (password in $"+keyPasswordEnv+")")
	for _, name := range []string{"tls-ca", "tls-cert", "tls-key"} {
		flags.Lookup(name).Annotations = map[string][]string{cobra.BashCompFilenameExt: {}}
	}
}

// typedTLS repeats the TLS flags of a command line.
func typedTLS(cmd *cobra.Command) (flags string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if strings.HasPrefix(f.Name, "tls") {
			flags += " --" + f.Name + "=" + plaintext.ShellWord(f.Value.String())
		}
	})
	return flags
}

// tlsOf reads the flags that add has added to a command.
func tlsOf(cmd *cobra.Command) tlsFlags {
	return tlsFlags{
		enabled: flagText(cmd, "tls") == "true", insecure: flagText(cmd, "tls-insecure") == "true", serverName: flagText(cmd, "tls-server-name"),
		files: transport.Files{Trust: flagText(cmd, "tls-ca"), Cert: flagText(cmd, "tls-cert"), Key: flagText(cmd, "tls-key")},
	}
}

// config returns the source of TLS configurations, or nil for plaintext.
func (f tlsFlags) config() (func() *tls.Config, error) {
	if f == (tlsFlags{}) {
		return nil, nil
	}
	f.files.KeyPassword = os.Getenv(keyPasswordEnv)
	keys, err := transport.OpenKeyStore(f.files, logrus.StandardLogger())
	if err != nil {
		return nil, err
	}
	verify := transport.VerifyChainAndName
	if f.insecure {
		verify = transport.VerifyNothing
	}
	return func() *tls.Config { return transport.ClientTLS(keys, &tls.Config{ServerName: f.serverName}, verify) }, nil
}

// httpClient returns a client for the HTTP port and the scheme of its URLs.
func (f tlsFlags) httpClient() (client *http.Client, scheme string, err error) {
	config, err := f.config()
	if config == nil {
		return http.DefaultClient, "http", err
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config(), DisableKeepAlives: true}}, "https", nil
}
