package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
)

// Policy is a server's configuration of TLS and the PROXY protocol, with its files loaded.
type Policy struct {
	// Remoting serves the name server and the broker. HTTP accepts plaintext even in enforcing mode, because probes
	// have no certificate; the HTTP server must refuse their other requests.
	Remoting, GRPC, HTTP *Acceptor
	// Outgoing configures a connection to another server. It is nil for plaintext.
	Outgoing func() *tls.Config
	// Warnings describe settings that are skipped or protect less than they seem to.
	Warnings []string

	keyStores []*KeyStore
	log       logrus.FieldLogger
}

// NewPolicy checks the configuration and reads the files that it names.
func NewPolicy(cfg *config.Config, log logrus.FieldLogger) (*Policy, error) {
	t, warnings, err := cfg.EffectiveTransport()
	if err != nil {
		return nil, err
	}
	template, skipped, err := Template(t.TLSProtocols, t.TLSCiphers)
	if err != nil {
		return nil, err
	}
	if len(skipped) > 0 {
		warnings = append(warnings, "unknown or insecure TLS protocols and ciphers are not offered: "+strings.Join(skipped, ", "))
	}
	listed, err := ParseNetworks(t.TrustedProxies)
	if err != nil {
		return nil, fmt.Errorf("trustedProxies: %w", err)
	}
	// A PROXY header can claim any address. Permissions and the HTTP port's loopback rule depend on the address, so
	// they need an explicit list.
	trusted, mode := listed, Mode(t.TLSServerMode)
	if t.TrustedProxies == "" && !cfg.Protected() {
		trusted = everyAddress
	}
	p := &Policy{
		Remoting: &Acceptor{Mode: mode, TrustedProxies: trusted, Log: log},
		GRPC:     &Acceptor{Mode: mode, TrustedProxies: trusted, Log: log},
		HTTP:     &Acceptor{Mode: mode, TrustedProxies: listed, Log: log, trustsLoopback: true, urgent: true},
		Warnings: warnings, log: log,
	}
	if mode == Enforcing {
		p.HTTP.Mode = Permissive
	}
	if cfg.SharePorts {
		(&protocols{p.Remoting, p.GRPC, p.HTTP}).share()
	}
	return p, errors.Join(p.loadIncoming(&t, template), p.loadOutgoing(&t, template))
}

func (p *Policy) loadIncoming(t *config.Transport, template *tls.Config) error {
	if p.Remoting.Mode == Disabled {
		return nil
	}
	files := Files{Cert: t.TLSServerCertPath, Key: t.TLSServerKeyPath, KeyPassword: t.TLSServerKeyPassword}
	if t.TLSServerAuthClient {
		files.Trust = t.TLSServerTrustCertPath
	}
	keys, err := p.open("tls.server", files)
	if err != nil {
		return err
	}
	grpcKeys := keys
	if t.GRPCTLSCertPath != "" || t.GRPCTLSKeyPath != "" {
		files.Cert = t.GRPCTLSCertPath
		files.Key = t.GRPCTLSKeyPath
		files.KeyPassword = t.GRPCTLSKeyPassword
		if grpcKeys, err = p.open("tlsCertPath", files); err != nil {
			return err
		}
	}
	remoting, grpc, http := template.Clone(), template.Clone(), template.Clone()
	grpc.NextProtos, http.NextProtos = []string{"h2"}, []string{"http/1.1"}
	remoting.ClientAuth = clientAuth(t)
	// gRPC clients use TLS by default and have no certificate. Refusing them protects nothing while plaintext is open.
	if p.Remoting.Mode == Enforcing {
		grpc.ClientAuth, http.ClientAuth = remoting.ClientAuth, remoting.ClientAuth
	}
	p.Remoting.clientAuth = remoting.ClientAuth
	p.GRPC.clientAuth = grpc.ClientAuth
	p.HTTP.clientAuth = http.ClientAuth
	p.Remoting.TLS = ServerTLS(keys, remoting)
	p.GRPC.TLS = ServerTLS(grpcKeys, grpc)
	p.HTTP.TLS = ServerTLS(keys, http)
	return nil
}

func clientAuth(t *config.Transport) tls.ClientAuthType {
	switch need := t.TLSServerNeedClientAuth; {
	case need == "require" && t.TLSServerAuthClient:
		return tls.RequireAndVerifyClientCert
	case need == "require":
		return tls.RequireAnyClientCert
	case need == "optional" && t.TLSServerAuthClient:
		return tls.VerifyClientCertIfGiven
	}
	return tls.NoClientCert
}

func (p *Policy) loadOutgoing(t *config.Transport, template *tls.Config) error {
	if !t.TLSEnable {
		return nil
	}
	files := Files{t.TLSClientCertPath, t.TLSClientKeyPath, t.TLSClientKeyPassword, t.TLSClientTrustCertPath}
	verify := VerifyChain
	if t.TLSClientVerifyHostname {
		verify = VerifyChainAndName
	} else if !t.TLSClientAuthServer {
		verify, files.Trust = VerifyNothing, ""
	}
	keys, err := p.open("tls.client", files)
	if err != nil {
		return err
	}
	p.Outgoing = func() *tls.Config { return ClientTLS(keys, template, verify) }
	return nil
}

func (p *Policy) open(key string, files Files) (*KeyStore, error) {
	keys, err := OpenKeyStore(files, p.log)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	if files != (Files{}) {
		p.keyStores = append(p.keyStores, keys)
	}
	return keys, nil
}

// RegisterHealth adds the part "tls" if the policy uses files.
func (p *Policy) RegisterHealth(registry *health.Registry) {
	if len(p.keyStores) == 0 {
		return
	}
	registry.Register("tls", func() health.Result {
		for _, keys := range p.keyStores {
			if err := keys.Check(time.Now()); err != nil {
				return health.Result{State: health.Degraded, Reason: err.Error()}
			}
		}
		return health.Result{State: health.Up}
	})
}
