package client

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
)

// Via returns d for a client that learns its servers from nameServers, given as host:port. Routes hold IP addresses, so
// a server that is dialled by its address may also present a certificate for the host name of a name server.
func (d Dialer) Via(nameServers []string) Dialer {
	d.hostNames = nil
	for _, addr := range nameServers {
		if host, _, err := net.SplitHostPort(addr); err == nil && !isIP(host) {
			d.hostNames = append(d.hostNames, host)
		}
	}
	return d
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// tlsFor returns the TLS configuration of a connection to addr.
func (d Dialer) tlsFor(addr string) *tls.Config {
	config := d.TLS()
	host, _, _ := net.SplitHostPort(addr) // the dial reports a bad address
	if len(d.hostNames) == 0 || !isIP(host) || config.InsecureSkipVerify || config.ServerName != "" {
		return config
	}
	config = config.Clone()
	config.InsecureSkipVerify = true // crypto/tls accepts only one name; the function below verifies instead
	config.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		opts := x509.VerifyOptions{DNSName: host, Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, intermediate := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(intermediate)
		}
		if i := slices.IndexFunc(d.hostNames, func(name string) bool { return leaf.VerifyHostname(name) == nil }); i >= 0 {
			opts.DNSName = d.hostNames[i]
		}
		if _, err := leaf.Verify(opts); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return config
}
