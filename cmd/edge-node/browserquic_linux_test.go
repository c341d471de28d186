//go:build e2e

package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// transportPage says something to a node over WebTransport, and hands over its first answer, or
// nothing if it cannot. It knows what its own site has asked the node: %s is that.
const transportPage = `<script>
(async () => {
  const how = %s
  const way = how.transports.find((t) => t.name == "webtransport")
  const hashes = how.certificate_hashes.map((h) => ({algorithm: "sha-256", value: Uint8Array.from(atob(h), (c) => c.charCodeAt(0))}))
  const session = new WebTransport(way.url.replace("{node}", how.nodes[0]), {serverCertificateHashes: hashes})
  await session.ready
  const commands = await session.createBidirectionalStream()
  await commands.writable.getWriter().write(new Uint8Array(%s))
  return (await commands.readable.getReader().read()).value
})().catch(() => "").then((body) => fetch("/answer", {method: "POST", body}))
</script>`

// bootstrap asks a node how a user comes in, as the backend of an app does for its pages.
func bootstrap(t *testing.T, addr, ca, name, token string) string {
	t.Helper()
	text, err := os.ReadFile(ca)
	cli.Must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	wires := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: name}}
	defer wires.CloseIdleConnections()
	ask, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addr+"/v1/bootstrap", nil)
	cli.Must(err)
	ask.Header.Set("Authorization", "Bearer "+token)
	answer, err := (&http.Client{Transport: wires}).Do(ask)
	cli.Must(err)
	defer answer.Body.Close()
	how, err := io.ReadAll(answer.Body)
	if cli.Must(err); answer.StatusCode != http.StatusOK {
		t.Fatalf("%s %s", answer.Status, how)
	}
	return string(how)
}

// TestBrowserOverQUIC has Chromium come in over the node's UDP port, at a mesh for development:
// no authority is above the node's certificate that it would trust.
func TestBrowserOverQUIC(t *testing.T) {
	t.Parallel()
	needChromium(t)
	c := newJoiner(t)
	output(t, c.home, "", "cluster", "init", c.data("box"), "--open-app", "--regions", "ward", "--listen", c.addr(1))
	c.run("box", "--data", c.data("box"))
	waitFor(t, "the node", func() bool { return c.try("members", "--data", c.data("box")) == nil })
	token := strings.TrimSpace(output(t, c.home, "", "token", "alice", "--data", c.data("box")))
	how := bootstrap(t, c.addr(1), c.data("box/ca.crt"), "starling.starling", token)
	hello := wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})
	says := fmt.Sprintf(transportPage, how, strings.ReplaceAll(fmt.Sprint(hello), " ", ","))
	answer, err := wire.NewReader(bytes.NewReader(browse(t, says, nil)), wire.ClientFrame).Frame()
	if err != nil || answer.GetWelcome().GetUser() != "alice" {
		t.Errorf("Chromium got %v (%v)", answer, err)
	}
}
