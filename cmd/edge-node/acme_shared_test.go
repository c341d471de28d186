//go:build e2e

package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const sharedName = "chat.example.test"

// presented returns the certificate that the n-th node has for a name, or nil.
func (c *joiner) presented(n int, name string, protocols ...string) *x509.Certificate {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", c.addr(n), &tls.Config{ServerName: name, NextProtos: protocols, InsecureSkipVerify: true})
	if err != nil {
		return nil
	}
	defer conn.Close()
	if leaf := conn.ConnectionState().PeerCertificates[0]; leaf.VerifyHostname(name) == nil {
		return leaf
	}
	return nil
}

// survivorsPresent reports whether the nodes 2 to 5 have a certificate for the shared name that expires after a time.
func (c *joiner) survivorsPresent(after time.Time, protocols ...string) bool {
	for n := 2; n <= 5; n++ {
		if leaf := c.presented(n, sharedName, protocols...); leaf == nil || !leaf.NotAfter.After(after) {
			return false
		}
	}
	return true
}

func ordersSharedName(r *http.Request) bool {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(strings.NewReader(string(body)))
	var signed struct{ Payload string }
	_ = json.Unmarshal(body, &signed) // some requests have no body
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	return strings.Contains(string(payload), `"value":"`+sharedName+`"`)
}

func lacksVoters(g admin.GroupInfo) bool {
	return len(slices.DeleteFunc(g.Replicas, func(r admin.ReplicaInfo) bool { return !r.Voter })) < 3
}

// Five nodes serve the shared name after one order. They renew it without the first node, although
// the authority tries that node first.
func TestClusterSharesACMECertificate(t *testing.T) {
	t.Parallel()
	const life = 30 * time.Second
	c := newJoiner(t)
	var orders, ordersSinceKill atomic.Int64
	var killed, allAnswered atomic.Bool
	ca := startAuthority(t, c.port, life, func(ca *authority, r *http.Request) {
		if ordersSharedName(r) {
			if orders.Add(1); killed.Load() && ordersSinceKill.Add(1) == 2 {
				ca.names.AddDNSARecord(sharedName, []string{"127.0.0.5"})
			}
		}
		if killed.Load() && strings.HasPrefix(r.URL.Path, "/chalZ/") && c.survivorsPresent(time.Time{}, "acme-tls/1") {
			allAnswered.Store(true)
		}
	})
	id := func(n int) string { return fmt.Sprint("fra-", n) }
	flags := func(n int) string { // only the authority resolves the names
		return fmt.Sprintf(" --public-address %s.%s:%s --listen %s --advertise %[4]s", id(n), sharedName, c.port, c.addr(n))
	}
	start := func(n int, args string) *exec.Cmd {
		ca.names.AddDNSARecord(id(n)+"."+sharedName, []string{fmt.Sprint("127.0.0.", n)})
		node := program(t, c.home, append([]string{"run", "--data", c.data(id(n))}, strings.Fields(args)...)...)
		node.Env = append(node.Env, "SSL_CERT_FILE="+ca.root)
		cli.Must(node.Start())
		return node
	}
	at := func(n int, args string) string {
		return output(t, c.home, "", append(strings.Fields(args), "--data", c.data(id(n)))...)
	}
	at(1, "setup --app shop --chat --region fra --domain "+sharedName+" --acme --acme-directory "+ca.url+flags(1))
	began, first := time.Now(), start(1, "")
	c.waitAlive(id(1), 1)
	token := c.token(id(1), "fra", "--many")
	for n := 2; n <= 5; n++ {
		start(n, "--node "+id(n)+" --token "+token+"@"+c.addr(1)+flags(n))
	}
	for n := 1; n <= 5; n++ {
		waitFor(t, "the certificates of "+id(n), func() bool { return c.presented(n, sharedName) != nil && c.presented(n, id(n)+"."+sharedName) != nil })
	}
	renewals := int64(time.Since(began) / (life * 3 / 5)) // none, unless the machine is very slow
	if got := orders.Load(); got < 1 || got > 1+renewals {
		t.Errorf("%d orders for the shared name, want one and at most %d renewals", got, renewals)
	}
	if link := at(5, "apps invite shop alice"); !strings.Contains(link, "https://"+sharedName+":"+c.port+"/") {
		t.Errorf("the invitation lacks the shared name: %s", link)
	}
	waitFor(t, "three voters in each group", func() bool {
		return !slices.ContainsFunc(lines[[]admin.GroupInfo](t, at(1, "groups list --json"))[0], lacksVoters)
	})
	cli.Must(first.Process.Kill())
	killed.Store(true)
	lastExpiry := time.Now().Add(life)
	waitWithin(t, life+patience, "the renewal", func() bool { return ordersSinceKill.Load() > 1 && c.survivorsPresent(lastExpiry) })
	if !allAnswered.Load() {
		t.Error("not every node answered the challenge")
	}
}
