package e2e

import (
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	// sharedName resolves to the first node.
	sharedName    = "chat.example.test"
	referencePort = ":7400"
	roomsPerUser  = 50
)

// referenceNodes are in the order in which they start.
var referenceNodes = []string{"fra-1", "fra-2", "fra-3", "sin-1", "sin-2", "sin-3", "iad-1"}

// reference is the reference deployment as processes, built as docs/guide/production.md says. Each
// member of the team has a push device and roomsPerUser rooms, and the app has a webhook.
type reference struct {
	*chatApp
	// pops has the nodes' network in each region, and offices that of the users.
	pops, offices    map[string]*wanNetwork
	processes        map[string]*exec.Cmd
	pushes, webhooks atomic.Int64 // received
	home             string
	operator         appBackend
}

// startReference needs ownNetwork.
func startReference(t *testing.T) *reference {
	t.Helper()
	r := &reference{pops: map[string]*wanNetwork{}, offices: map[string]*wanNetwork{}, processes: map[string]*exec.Cmd{}, home: t.TempDir()}
	regions := []string{"fra", "sin", "iad"}
	networks := startWAN(t, append(regions, regions...)...)
	for i, region := range regions {
		r.pops[region], r.offices[region] = networks[i], networks[len(regions)+i]
	}
	r.publishNames(t)
	first := referenceNodes[0]
	node := &productionNode{mesh: mesh{env: os.Environ()}, data: filepath.Join(r.home, first), trusting: chromedp.Env("HOME=" + r.home)}
	setup := r.command(t, first, "setup", "--chat", "--app", "myapp", "--region", "fra", "--domain", sharedName)
	setup.Stderr = t.Output()
	steps, err := setup.Output()
	if err != nil {
		t.Fatal(err)
	}
	trustLocalCA(t, r.home, string(steps))
	r.chatApp = &chatApp{appBackend: newAppBackend(t, node.data), node: node}
	r.run(first, "feature_level=")
	r.operator = *r.appBackend
	r.operator.ownToken = strings.TrimSpace(r.cli("token", "root", "--operator"))
	for _, region := range regions[1:] {
		r.cli("cluster", "region", region)
	}
	for _, name := range referenceNodes[1:] {
		token := filepath.Join(r.home, name+".token")
		r.cli("join-token", "create", "--region", regionOfNode(name), "--out", token)
		r.run(name, "listens on", "--token-file", token)
	}
	r.populate()
	r.await("all nodes are linked", func() bool { return strings.Count(r.cli("members"), "alive") == len(referenceNodes) })
	r.cli("groups", "add", "--region", "sin") // the cluster would do it within a minute
	r.awaitReplicas()
	return r
}

func regionOfNode(name string) string { return name[:3] }

func (r *reference) hostOf(name string) string {
	return r.pops[regionOfNode(name)].host(int(name[4] - '0'))
}

// publishNames stands in for DNS, in the test's own mount namespace.
func (r *reference) publishNames(t *testing.T) {
	records := fmt.Sprintf("127.0.0.1 localhost\n%s %s\n", r.hostOf(referenceNodes[0]), sharedName)
	for _, name := range referenceNodes {
		records += fmt.Sprintf("%s %s.%s\n", r.hostOf(name), name, sharedName)
	}
	file := filepath.Join(r.home, "hosts")
	if err := os.WriteFile(file, []byte(records), 0o644); err != nil {
		t.Fatal(err)
	}
	shell(t, fmt.Sprintf("mount --bind %q /etc/hosts", file))
}

// command returns `setup` or `run` on a node's machine.
func (r *reference) command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	file, err := program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file, args...)
	cmd.Args = append(cmd.Args, "--data", filepath.Join(r.home, name), "--listen", r.hostOf(name)+referencePort, "--public-address", name+"."+sharedName+referencePort)
	r.pops[regionOfNode(name)].enter(cmd)
	return cmd
}

func (r *reference) run(name, ready string, flags ...string) {
	r.t.Helper()
	cmd := r.command(r.t, name, append([]string{"run", "--hook-networks", testHost + "/32"}, flags...)...)
	serve(r.t, cmd, ready)
	r.t.Cleanup(func() { _ = cmd.Process.Kill() }) // without a drain
	r.processes[name] = cmd
}

func (r *reference) kill(name string) {
	_ = r.processes[name].Process.Kill()
	_ = r.processes[name].Wait()
}

func (r *reference) restart(name string) { r.t.Helper(); r.run(name, "listens on") }

func (r *reference) populate() {
	r.cli("webhooks", "put", "myapp", "crm", r.countRequests(&r.webhooks))
	r.cli("push", "setup", "webpush", "--subject", "mailto:ops@example.com") // otherwise the first client does it
	r.register(team...)
	keys, endpoint, encode := startPushService(r.t), r.countRequests(&r.pushes), base64.RawURLEncoding.EncodeToString
	for _, who := range team {
		r.cli("push", "register", who.id, "phone", "--app", "myapp", "--provider", "webpush", "--address", endpoint+"/"+who.id,
			"--p256dh", encode(keys.key.PublicKey().Bytes()), "--auth", encode(keys.auth))
	}
	r.createRoom(teamRoom, "ACCESS_GROUP", teamTitle, zoe, team[1:])
	for i := range roomsPerUser - 1 {
		r.send(jose, r.group(fmt.Sprint("Project ", i+1), zoe, team[1:]...), "welcome")
	}
}

// countRequests returns the URL of a server that all nodes reach, and that accepts everything.
func (r *reference) countRequests(count *atomic.Int64) string {
	listener, err := net.Listen("tcp", testHost+":0")
	if err != nil {
		r.t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { count.Add(1) })}}
	server.Start()
	r.t.Cleanup(server.Close)
	return server.URL
}

func (r *reference) await(what string, done func() bool) {
	r.t.Helper()
	for poll, end := time.Tick(100*time.Millisecond), time.Now().Add(within); !done(); {
		if (<-poll).After(end) {
			r.t.Fatalf("not within %v: %s\n%s", within, what, r.cli("groups", "list"))
		}
	}
}

type replicaGroup struct {
	Region, Leader string
	Replicas       []struct {
		Region string
		Voter  bool
	}
}

// isComplete wants a leader, three voters and a copy in another region.
func (g replicaGroup) isComplete() bool {
	voters, abroad := 0, 0
	for _, replica := range g.Replicas {
		if replica.Voter {
			voters++
		}
		if replica.Region != g.Region {
			abroad++
		}
	}
	return g.Leader != "" && voters >= 3 && abroad > 0
}

func (r *reference) askOperator(method string, request object, result any) {
	r.t.Helper()
	if err := convert(r.operator.call(method, request), result); err != nil {
		r.t.Fatal(err)
	}
}

func (r *reference) awaitReplicas() {
	r.t.Helper()
	r.await("all groups have their replicas", func() bool {
		var list struct{ Groups []replicaGroup }
		r.askOperator("GroupService/ListGroups", object{}, &list)
		for _, g := range list.Groups {
			if !g.isComplete() {
				return false
			}
		}
		return true
	})
}

func (r *reference) regionOfRoom(room string) string {
	r.t.Helper()
	var placement struct{ Group replicaGroup }
	r.askOperator("GroupService/GetRoomPlacement", object{"app": r.app, "room": room}, &placement)
	return placement.Group.Region
}

// browser opens an empty tab in a region. It verifies certificates; the flag lets WebTransport accept
// an installed CA like a public one.
func (r *reference) browser(region, name string) *tab {
	r.t.Helper()
	return browse(r.t, name, "about:blank", r.node.trusting, chromedp.Flag("webtransport-developer-mode", true), chromedp.Flag("no-proxy-server", true),
		chromedp.ModifyCmdFunc(r.offices[region].enter))
}
