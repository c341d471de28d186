//go:build e2e

package main

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/challtestsrv"
	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// authority is an ACME server.
type authority struct {
	url   string // of its directory
	root  string // a file with the certificate under which it answers
	names *challtestsrv.ChallSrv
}

// startAuthority runs one for which all names lead to a port of this machine. It shows each request to observe.
func startAuthority(t *testing.T, port string, life time.Duration, observe func(*authority, *http.Request)) *authority {
	t.Helper()
	cli.Must(os.Setenv("PEBBLE_VA_NOSLEEP", "1")) // parallel tests cannot use t.Setenv
	cli.Must(os.Setenv("PEBBLE_AUTHZREUSE", "0"))
	cli.Must(os.Setenv("PEBBLE_WFE_NONCEREJECT", "0"))
	quiet := log.New(io.Discard, "", 0)
	probe, err := net.ListenPacket("udp", "127.0.0.1:0")
	cli.Must(err)
	resolver := probe.LocalAddr().String()
	cli.Must(probe.Close())
	names, err := challtestsrv.New(challtestsrv.Config{DNSAddrs: []string{resolver}, Log: quiet})
	cli.Must(err)
	names.SetDefaultDNSIPv4("127.0.0.1")
	names.SetDefaultDNSIPv6("")
	go names.Run()
	t.Cleanup(names.Shutdown)
	tcp, err := strconv.Atoi(port)
	cli.Must(err)
	store := db.NewMemoryStore()
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(life.Seconds())}})
	front := wfe.New(quiet, store, va.New(quiet, 1, tcp, false, resolver, store), signer, nil, false, false, 1, 1)
	a, handler := &authority{names: names}, front.Handler()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		observe(a, r)
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	a.url, a.root = server.URL+wfe.DirectoryPath, filepath.Join(t.TempDir(), "authority.crt")
	cli.Must(os.WriteFile(a.root, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	return a
}

// TestNodeGetsItsWebCertificate has a node prove to an authority that a name leads to it.
func TestNodeGetsItsWebCertificate(t *testing.T) {
	c := newJoiner(t)
	acme := startAuthority(t, c.port, time.Hour, func(*authority, *http.Request) {})
	output(t, c.home, "", "cluster", "init", c.data("box"), "--open-app", "--regions", "ward", "--listen", c.addr(1))
	file := filepath.Join(c.data("box"), nodecmd.NodeFile)
	text, err := os.ReadFile(file)
	cli.Must(err)
	named := strings.Replace(string(text), "    names: []\n", "    names: [box.example.org]\n", 1)
	if named == string(text) {
		t.Fatalf("there is no place for names in %s", text)
	}
	cli.Must(os.WriteFile(file, []byte(named), 0o600))
	t.Setenv("SSL_CERT_FILE", acme.root)
	c.run("box", "--data", c.data("box"), "--acme-authority", acme.url, "--acme-email", "op@example.org")
	shown := ""
	waitFor(t, "the certificate", func() bool {
		conn, err := tls.Dial("tcp", c.addr(1), &tls.Config{ServerName: "box.example.org", InsecureSkipVerify: true})
		if err != nil {
			return false
		}
		defer conn.Close()
		leaf := conn.ConnectionState().PeerCertificates[0]
		shown = leaf.Issuer.CommonName
		return leaf.VerifyHostname("box.example.org") == nil
	})
	if !strings.HasPrefix(shown, "Pebble") {
		t.Errorf("the certificate is by %q", shown)
	}
}
