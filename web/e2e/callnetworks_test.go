package e2e

import (
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// nodeHost is the address of all nodes in the test's own network.
const nodeHost = "10.64.0.1"

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// newNamespace returns the ID of a process in a new network namespace.
func newNamespace(t *testing.T) int {
	t.Helper()
	holder := exec.Command("unshare", "--net", "sh", "-c", "echo ready; exec sleep 1200")
	serve(t, holder, "ready")
	t.Cleanup(func() { _ = holder.Process.Kill() })
	return holder.Process.Pid
}

func enterNamespace(pid int, cmd *exec.Cmd) {
	entered := exec.Command("nsenter", append([]string{"-n", "-t", fmt.Sprint(pid)}, cmd.Args...)...)
	cmd.Path, cmd.Args = entered.Path, entered.Args
}

// isolatedChromium starts a browser in a network namespace whose only link, lanN, leads to the test's.
func isolatedChromium(t *testing.T, n int) context.Context {
	t.Helper()
	pid := newNamespace(t)
	// Without IPv6 addresses, the network does not change after the browser has started.
	shell(t, fmt.Sprintf(`ip link add lan%[1]d type veth peer name eth0 netns %[2]d
		ip address add 10.64.%[1]d.1/24 dev lan%[1]d
		ip link set lan%[1]d up
		nsenter -n -t %[2]d sh -ec 'ip link set lo up; ip link set eth0 addrgenmode none; ip link set eth0 up
			ip address add 10.64.%[1]d.2/24 dev eth0; ip route add default via 10.64.%[1]d.1'`, n, pid))
	browser, err := startChromium(t.Context(), chromedp.IgnoreCertErrors, chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) { enterNamespace(pid, cmd) }))
	if err != nil {
		t.Fatal(err)
	}
	return browser
}

// filterInput replaces the firewall in front of the nodes. It never forwards between the browsers.
func filterInput(t *testing.T, rules string) {
	t.Helper()
	shell(t, `nft 'add table inet calls; delete table inet calls; table inet calls {
		chain between { type filter hook forward priority 0; policy drop; }
		chain nodes { type filter hook input priority 0; `+rules+` }
	}'`)
}

// Two browsers with no path between them call each other through the nodes.
func TestCallsBetweenNetworks(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	const fra, plant, iad = 7401, 7402, 7403
	shell(t, "ip address add "+nodeHost+"/32 dev lo")
	filterInput(t, "")
	port := fra - 1
	nextAddress := func() string { port++; return fmt.Sprint(nodeHost, ":", port) }
	m := startCloudAndSiteAt(t, "fra,iad", nextAddress)
	m.run(t, "apps", "set", "works", "--calls", "--data", m.fra)
	token := strings.TrimSpace(string(m.run(t, "join-token", "create", "--region", "iad", "--data", m.fra)))
	file, _ := program() // built by run
	addr := nextAddress()
	second := exec.Command(file, "run", "--data", t.TempDir(), "--token", token, "--listen", addr, "--advertise", addr, "--groups-per-region", "1")
	serve(t, second, "listens on")

	browsers := []context.Context{isolatedChromium(t, 1), isolatedChromium(t, 2)}
	// meet opens the conversation of two new users, each in one browser and at the node with that port.
	meet := func(t *testing.T, data string, ports ...int) (a, b *tab) {
		people, tabs := []person{{newUUID(), "the caller"}, {newUUID(), "the callee"}}, []*tab{}
		for i, who := range people {
			link := strings.Fields(string(m.run(t, "apps", "chat-link", "works", who.id, "--url", fmt.Sprint("https://", nodeHost, ":", ports[i]), "--data", data)))[0]
			p := browseIn(browsers[i], t, who.name, strings.Replace(link, "#", "?room="+url.QueryEscape(direct(people[0], people[1]))+"#", 1))
			p.waitFor(`[aria-label="Video call"]`)
			if data == m.plant {
				m.awaitHome(t, who.id)
			}
			tabs = append(tabs, p.observeMedia())
		}
		return tabs[0], tabs[1]
	}
	t.Run("UDP in two regions", func(t *testing.T) {
		a, b := meet(t, m.fra, fra, iad)
		callOver("udp", a, b)
	})
	t.Run("TCP alone", func(t *testing.T) {
		filterInput(t, `iifname "lan*" meta l4proto udp drop;`)
		a, b := meet(t, m.fra, fra, fra)
		callOver("tcp", a, b)
	})
	t.Run("no common relay", func(t *testing.T) {
		filterInput(t, fmt.Sprintf(`iifname lan1 th dport %d drop; iifname lan2 th dport %d drop;`, iad, fra))
		callWithoutRelay(meet(t, m.fra, fra, iad))
	})
	t.Run("cut-off site", func(t *testing.T) {
		filterInput(t, "")
		a, b := meet(t, m.plant, plant, plant)
		m.awaitReadyForCut(t)
		for _, node := range []*exec.Cmd{m.cloud, second} {
			m.signal(t, node.Process.Pid, syscall.SIGSTOP)
			defer m.signal(t, node.Process.Pid, syscall.SIGCONT)
		}
		a.sees("The site plant is offline")
		callOver("udp", a, b)
	})
}

// hideTCPRelays leaves a page only the relays' UDP addresses. Given both, a browser may choose either.
func hideTCPRelays(p *tab) {
	p.script("hides TCP relays", `window.RTCPeerConnection = class extends RTCPeerConnection {
		setConfiguration(config) {
			const iceServers = config.iceServers.map((s) => ({...s, urls: s.urls.filter((url) => !url.endsWith('transport=tcp'))}))
			super.setConfiguration({...config, iceServers})
		}
	}; undefined`)
}

func callOver(protocol string, a, b *tab) {
	if protocol == "udp" {
		hideTCPRelays(a)
		hideTCPRelays(b)
	}
	videoCall(a, b)
	for _, p := range []*tab{a, b} {
		p.until("reaches the relay over "+protocol, `async (protocol) => (await received()).relayProtocol === protocol`, protocol)
	}
	exchangeMedia(a, b)
	hangUp(a, b)
}

func callWithoutRelay(a, b *tab) {
	a.click("Voice call")
	b.click("Answer")
	for _, p := range []*tab{a, b} {
		p.until("tries a pair of relays", `async () => window.peer && [...(await peer.getStats()).values()].some((s) => s.type === 'remote-candidate')`)
	}
	for _, p := range []*tab{b, a, a} { // a gives up first
		p.script("skips 16 seconds", `{ const now = performance.now.bind(performance); performance.now = () => now() + 16_000 }; undefined`)
	}
	a.sees("no server that both of you can reach")
	b.sees("no server that both of you can reach")
	leaveCall(a, b)
}
