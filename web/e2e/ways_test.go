package e2e

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// inside says that a test runs in a network of its own.
const inside = "STARLING_OWN_NETWORK"

// ownNetwork runs the test again where no other program has a network, and reports whether this is
// there.
func ownNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(inside) != "" {
		if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return true
	}
	if os.Geteuid() != 0 {
		t.Skip("needs the right to make network namespaces: run as root")
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), inside+"=yes")
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
	return false
}

// Two users chat over WebTransport. When a firewall drops all UDP of their browsers, they go on over
// WebSocket.
func TestUDPDropped(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	m := startMesh(t)
	alice, bob := m.open(t, "alice", 0, "lobby"), m.open(t, "bob", 1, "lobby")
	alice.sees("fra-1 · fra · WebTransport")
	bob.sees("iad-1 · iad · WebTransport")
	alice.say("by QUIC")
	bob.sees("by QUIC")

	var ports []string
	for _, n := range m.Nodes {
		ports = append(ports, n.QUIC[strings.LastIndex(n.QUIC, ":")+1:])
	}
	firewall := exec.Command("nft", "-f", "-")
	firewall.Stdin = strings.NewReader(fmt.Sprintf(`table inet office {
		chain out { type filter hook output priority 0; udp sport != { %[1]s } udp dport { %[1]s } drop; }
	}`, strings.Join(ports, ", ")))
	if out, err := firewall.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	alice.say("is anybody there?")
	bob.sees("is anybody there?")
	bob.say("by TCP")
	alice.sees("by TCP")
	alice.sees("· WebSocket")
	bob.sees("· WebSocket")
	if n := bob.count("is anybody there?"); n != 1 {
		t.Errorf("bob sees it %d times", n)
	}
}

// A proxy lets nothing through but plain HTTP: two users chat by server-sent events, and send files.
func TestNothingButHTTP(t *testing.T) {
	t.Parallel()
	m := startMesh(t)
	web := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, ErrorLog: log.New(io.Discard, "", 0)} // Chromium looks for its makers
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodConnect || r.Header.Get("Upgrade") != "" || r.URL.Hostname() != "127.0.0.1" && r.URL.Hostname() != "localhost" {
			http.Error(w, "this proxy is for web pages", http.StatusForbidden)
			return
		}
		web.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	m.browser = append(m.browser, chromedp.Flag("proxy-server", proxy.URL), chromedp.Flag("proxy-bypass-list", "<-loopback>"))
	alice, bob := m.open(t, "alice", 0, "lobby"), m.open(t, "bob", 1, "lobby")
	alice.sees("fra-1 · fra · HTTP")
	for i := range 10 {
		alice.say(fmt.Sprintf("question %d?", i))
		bob.sees(fmt.Sprintf("question %d?", i))
		bob.say(fmt.Sprintf("answer %d.", i))
		alice.sees(fmt.Sprintf("answer %d.", i))
	}
	bob.bring("drop", ".starling-log", "plan.txt", "leave at dawn")
	bob.sees("plan.txt")
	bob.press("Enter")
	alice.sees("plan.txt")
	bob.attach(picture(t))
	bob.press("Enter")
	alice.until("sees the picture in the other region", `() => document.querySelector('.starling-picture img')?.naturalWidth > 0`)
}
