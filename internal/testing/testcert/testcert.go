// Package testcert issues certificates for tests.
package testcert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Pair is a certificate and its PKCS #8 key in temporary PEM files.
type Pair struct {
	CertPath, KeyPath string

	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// NotAfter is when a certificate of this package expires, unless it comes from SelfSigned.
var NotAfter = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// NewCA creates a certificate authority.
func NewCA(tb testing.TB) *Pair {
	tb.Helper()
	return create(tb, nil, &x509.Certificate{
		Subject: pkix.Name{CommonName: "test CA"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
}

// Issue signs a server and client certificate for a host name or an IP address, and for further host names.
func (ca *Pair) Issue(tb testing.TB, name string, aliases ...string) *Pair {
	tb.Helper()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}}
	if ip := net.ParseIP(name); ip != nil {
		template.DNSNames, template.IPAddresses = nil, []net.IP{ip}
	}
	template.DNSNames = append(template.DNSNames, aliases...)
	return create(tb, ca, template)
}

// SelfSigned creates a certificate for 127.0.0.1 that is valid for a year, like the one in the manual.
func SelfSigned(tb testing.TB, name string, notAfter time.Time) *Pair {
	tb.Helper()
	return create(tb, nil, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: notAfter.AddDate(-1, 0, 0), NotAfter: notAfter,
	})
}

func create(tb testing.TB, signer *Pair, template *x509.Certificate) *Pair {
	tb.Helper()
	must := func(err error) {
		if err != nil {
			tb.Fatalf("create a certificate: %v", err)
		}
	}
	if template.NotAfter.IsZero() {
		template.NotBefore, template.NotAfter = NotAfter.AddDate(-100, 0, 0), NotAfter
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(err)
	dir := tb.TempDir()
	p := &Pair{filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), template, key}
	if signer == nil {
		signer = p
	}
	der, err := x509.CreateCertificate(rand.Reader, template, signer.certificate, key.Public(), signer.key)
	must(err)
	must(os.WriteFile(p.CertPath, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	der, err = x509.MarshalPKCS8PrivateKey(key)
	must(err)
	must(os.WriteFile(p.KeyPath, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	return p
}
