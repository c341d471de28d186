//go:build e2e

package main

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// More clients than the node has connections download one file and stay connected, while
// /livez answers a new connection every time. With STARLING_LONG, 5,000 clients must
// finish within 30 s, and each probe within a second.
func TestDownloadCrowd(t *testing.T) {
	clients, atOnce, openFiles, interval, timed := 400, 40, "1024", 100*time.Millisecond, os.Getenv("STARLING_LONG") != ""
	if timed {
		clients, atOnce, openFiles, interval = 5000, 250, "16384", time.Second
	}
	n := startWebNode(t, openFiles)
	owner, content := n.client(n.addr), bytes.Repeat([]byte("0123456789"), 10_000)
	n.call(owner, "MessageService/SendMessage", `{"room": "lobby", "content": "a picture"}`, new(any))
	path := n.upload(owner, content)

	kubelet, done := n.client(n.addr), make(chan struct{})
	kubelet.Transport.(*http.Transport).DisableKeepAlives = true
	var slowest time.Duration
	probe := func() {
		began := time.Now()
		if status := n.status(kubelet, "/livez"); status != http.StatusOK {
			t.Errorf("/livez: status %d", status)
		}
		slowest = max(slowest, time.Since(began))
	}
	probe()
	var probing sync.WaitGroup
	probing.Go(func() {
		for tick := time.Tick(interval); ; probe() {
			select {
			case <-done:
				return
			case <-tick:
			}
		}
	})
	began := time.Now()
	inParallel(clients, atOnce, func(i int) {
		for c := n.client(n.addr); !downloads(c, path, content); <-time.After(time.Second) { // as Retry-After says
			if time.Since(began) > patience {
				t.Errorf("client %d did not get the file", i)
				return
			}
		}
	})
	took := time.Since(began)
	close(done)
	probing.Wait()
	probe()
	t.Logf("%d downloads in %v; the slowest probe took %v", clients, took, slowest)
	if timed && (took > 30*time.Second || slowest > time.Second) {
		t.Error("want at most 30 s for the downloads and 1 s for a probe")
	}
	waitFor(t, "free connection", func() bool { return n.status(owner, "/metrics") == http.StatusOK })
	if metrics := readBody(t, n.do(owner, http.MethodGet, "/metrics", nil)); !regexp.MustCompile(`(?m)^starling_http_connections_evicted_total [1-9]`).Match(metrics) {
		t.Error("no connection was evicted, so the node was never full")
	}
}

func downloads(c *http.Client, path string, want []byte) bool {
	r, err := c.Get(webURL + path)
	if err != nil {
		return false
	}
	defer r.Body.Close()
	got, err := io.ReadAll(r.Body)
	return err == nil && bytes.Equal(got, want)
}

// A backend's connections do not count against the limit of its address.
func TestConnectionPoolOfOneAddress(t *testing.T) {
	t.Parallel()
	n := startWebNode(t, "", "--connections-per-address", "2")
	first := n.client(n.addr).Transport.(*http.Transport)
	for range 20 {
		transport := first.Clone() // another connection from the same address
		defer transport.CloseIdleConnections()
		readBody(t, n.do(&http.Client{Transport: transport}, http.MethodGet, "/v1/bootstrap", nil, "Authorization", "Bearer "+n.token("alice")))
		transport = first.Clone()
		defer transport.CloseIdleConnections()
		n.call(&http.Client{Transport: transport}, "MessageService/SendMessage", `{"room": "lobby", "content": "hi"}`, new(any))
	}
	if metrics := readBody(t, n.do(n.client(n.addr), http.MethodGet, "/metrics", nil)); !bytes.Contains(metrics, []byte("\nstarling_http_connections_evicted_total 0\n")) {
		t.Error("connections of the pool were evicted")
	}
}

// The same holds over HTTP/3, where the node also sends the settings that Safari requires.
func TestHTTP3PoolAndSettings(t *testing.T) {
	t.Parallel()
	n := startWebNode(t, "", "--connections-per-address", "1")
	for range 3 {
		conn, err := quic.DialAddr(t.Context(), n.addr, &tls.Config{RootCAs: n.roots, ServerName: webName, NextProtos: []string{http3.NextProtoH3}}, nil)
		check(t, err)
		defer conn.CloseWithError(0, "")
		c := new(http3.Transport).NewClientConn(conn)
		n.call(&http.Client{Transport: c}, "MessageService/SendMessage", `{"room": "lobby", "content": "hi"}`, new(any))
		<-c.ReceivedSettings()
		for name, id := range map[string]uint64{"DATA": 0x2b61, "STREAMS_UNI": 0x2b64, "STREAMS_BIDI": 0x2b65} {
			if c.Settings().Other[id] == 0 {
				t.Errorf("SETTINGS_WT_INITIAL_MAX_%s is missing", name)
			}
		}
	}
}
