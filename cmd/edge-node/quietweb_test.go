//go:build e2e

package main

import (
	"bufio"
	"crypto/tls"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// TestQuietWebTransportIsBounded has web pages come in and be quiet. What each costs the node is
// logged; it is more than over QUIC alone, since each has the goroutines of HTTP/3 too.
func TestQuietWebTransportIsBounded(t *testing.T) {
	t.Parallel()
	const many, most = 300, 250 << 10 * underRace
	c := newJoiner(t)
	output(t, c.home, "", "cluster", "init", c.data("box"), "--open-app", "--regions", "ward", "--listen", c.addr(1))
	c.run("box", "--data", c.data("box"))
	waitFor(t, "the node", func() bool { return c.try("members", "--data", c.data("box")) == nil })
	token := strings.TrimSpace(output(t, c.home, "", "token", "server", "--act-as-any", "--data", c.data("box")))
	hello := wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})
	dialer := &webtransport.Transport{TLSClientConfig: &tls.Config{NextProtos: []string{http3.NextProtoH3}, InsecureSkipVerify: true}}
	come := func() {
		_, s, err := dialer.Dial(t.Context(), "https://"+c.addr(1)+"/wt", nil)
		cli.Must(err)
		t.Cleanup(func() { _ = s.CloseWithError(wire.CloseNormal, "") })
		commands, err := s.OpenStreamSync(t.Context())
		cli.Must(err)
		_, err = commands.Write(hello)
		cli.Must(err)
		cli.Must(commands.SetReadDeadline(time.Now().Add(patience)))
		if f, err := wire.NewReader(commands, wire.ClientFrame).Frame(); err != nil || f.GetWelcome() == nil {
			t.Fatalf("heard %v, %v", f, err)
		}
	}
	for range 20 { // what the first ones make is for all
		come()
	}
	memory, routines := figure(t, c.addr(1), "process_resident_memory_bytes"), figure(t, c.addr(1), "go_goroutines")
	for range many {
		come()
	}
	each := (figure(t, c.addr(1), "process_resident_memory_bytes") - memory) / many
	t.Logf("a quiet session over WebTransport takes %.0f KiB and %.1f goroutines", each/1024, (figure(t, c.addr(1), "go_goroutines")-routines)/many)
	if each > most {
		t.Errorf("at most %d KiB are expected", most>>10)
	}
}

// figure asks a node for one of its metrics.
func figure(t testing.TB, addr, name string) float64 {
	t.Helper()
	wires := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer wires.CloseIdleConnections()
	answer, err := (&http.Client{Transport: wires}).Get("https://" + addr + "/metrics")
	cli.Must(err)
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			n, err := strconv.ParseFloat(value, 64)
			cli.Must(err)
			return n
		}
	}
	t.Fatalf("there is no %s", name)
	return 0
}
