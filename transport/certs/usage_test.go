package certs

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

func TestOnlyACertificateThatNamesServerAuthIsANodes(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	authority, err := NewAuthority("test")
	check(err)
	ca, err := authority.Write(t.TempDir(), AuthorityName, false)
	check(err)
	issue := func(usages ...x509.ExtKeyUsage) Paths {
		pair, err := sign(&x509.Certificate{DNSNames: []string{"n1"}, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: usages}, authority, nil)
		check(err)
		paths, err := pair.Write(t.TempDir(), "n1", false)
		check(err)
		paths.CA = ca.Cert
		return paths
	}
	own, err := OpenNode(issue(x509.ExtKeyUsageServerAuth))
	check(err)
	for usage, paths := range map[string]Paths{
		"none": issue(), "any": issue(x509.ExtKeyUsageAny), "client": issue(x509.ExtKeyUsageClientAuth), "server": issue(x509.ExtKeyUsageServerAuth),
	} {
		chain, err := Read(paths.Cert)
		check(err)
		shown := tls.ConnectionState{PeerCertificates: chain}
		check(own.ClientPort().VerifyConnection(shown))
		_, err = OpenNode(paths)
		if err != nil && !strings.Contains(err.Error(), "extendedKeyUsage=serverAuth") {
			t.Errorf("%s: the refusal does not say how to issue it: %v", usage, err)
		}
		for place, accepted := range map[string]bool{
			"at the start": err == nil, "as an operator": own.isNode(chain),
			"on the Raft port": own.NodePort().VerifyConnection(shown) == nil, "when dialled": own.Dialling("n1").VerifyConnection(shown) == nil,
		} {
			if accepted != (usage == "server") {
				t.Errorf("usage %s, %s: accepted is %v", usage, place, accepted)
			}
		}
	}
}
