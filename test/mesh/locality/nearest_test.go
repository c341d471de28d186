package locality_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/room"
)

type deployment struct{ *simcluster.Deployment }

func pop(region string, nodes int) simcluster.PoP {
	return simcluster.PoP{Region: region, Nodes: nodes}
}

func inDeployment(t *testing.T, pops []simcluster.PoP, test func(*testing.T, deployment)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := deployment{simcluster.NewDeployment(t, pops...)}
		defer d.Close()
		test(t, d)
	})
}

func (d deployment) visit(city, user string) *client.Client {
	return d.DialAll(d.ConfigAt(d.HostIn(city), user))[0]
}

func regionOf(c *client.Client) string {
	_, region := c.Node()
	return region
}

func (d deployment) awaitSession(c *client.Client, region string, limit time.Duration) {
	d.T.Helper()
	start := time.Now()
	d.Await("a session in "+region, limit, func() bool { return regionOf(c) == region })
	d.T.Logf("in %s after %v", region, time.Since(start))
}

func (d deployment) holds(region, room string) bool {
	return slices.Equal((&world{World: d.World}).regionsOf(room), []string{region})
}

func (d deployment) whereabouts(user string) (w geo.Whereabouts) {
	events, err := d.First().Parts.Router.Records(d.T.Context(), "demo", user, room.RecordRegion, "1", false)
	if ok(d.T, err); len(events) > 0 {
		ok(d.T, json.Unmarshal([]byte(events[0].Content), &w))
	}
	return w
}

func (d deployment) restart(node string, change func(*starling.Config)) {
	usual := d.Before
	defer func() { d.Before = usual }()
	d.Before = func(n *simcluster.NodeSetup) { usual(n); change(&n.Config) }
	d.Stop(node)
	d.Start(node)
	time.Sleep(15 * time.Second)
}

// offered returns the nodes and regions in the bootstrap that a host gets from the shared address.
func (d deployment) offered(host string) string {
	cfg := d.ConfigAt(host, "ann")
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: cfg.RootCAs, ServerName: cfg.ServerName},
		DialContext:     func(ctx context.Context, _, addr string) (net.Conn, error) { return cfg.DialTCP(ctx, addr) },
	}
	defer transport.CloseIdleConnections()
	request, err := http.NewRequestWithContext(d.T.Context(), http.MethodGet, "https://"+simcluster.SharedAddr+"/v1/bootstrap", nil)
	ok(d.T, err)
	request.Header.Set("Authorization", "Bearer "+simcluster.TokenFor(d.T, d.Key, time.Hour))
	response, err := transport.RoundTrip(request)
	ok(d.T, err)
	defer response.Body.Close()
	var b starling.Bootstrap
	ok(d.T, json.NewDecoder(response.Body).Decode(&b))
	text := strings.Join(b.Nodes, " ") + " |"
	for _, r := range b.Regions {
		text += " " + r.Node
	}
	return strings.ReplaceAll(text, "."+simcluster.SharedAddr, "")
}

func TestReferenceDeployment(t *testing.T) {
	pops, perCity := simcluster.TenPoPs, 3
	if os.Getenv("STARLING_LONG") != "" {
		perCity = 20
	}
	if simcluster.UnderRace { // it allows too few goroutines
		pops, perCity = pops[:2], 1
	}
	inDeployment(t, pops, func(t *testing.T, d deployment) {
		d.Populate(pops...)
		d.expectFeaturesWork()
		var cities []string
		var configs []client.Config
		for i, city := range slices.Repeat(geo.Pops().Regions(), perCity) {
			cities, configs = append(cities, city), append(configs, d.ConfigAt(d.HostIn(city), fmt.Sprint("visitor-", i)))
		}
		clients := d.DialAll(configs...)
		time.Sleep(15 * time.Second)
		d.Await("even shares", 3*time.Minute, func() bool { return d.sharedEvenly(sessionsByNode(clients)) })
		atBest := 0
		for i, c := range clients {
			region := regionOf(c)
			nearer := func(p simcluster.PoP) bool {
				return rtt(cities[i], p.Region)+10*time.Millisecond < rtt(cities[i], region)
			}
			if !slices.ContainsFunc(pops, nearer) {
				atBest++
			}
		}
		t.Logf("%d of %d clients are within 10 ms of their best PoP; sessions: %v", atBest, len(clients), sessionsByNode(clients))
		if atBest*100 < len(clients)*95 {
			t.Error("fewer than 95% of the clients are at their best PoP")
		}
	})
}

func sessionsByNode(clients []*client.Client) map[string]int {
	sessions := map[string]int{}
	for _, c := range clients {
		node, _ := c.Node()
		sessions[node]++
	}
	return sessions
}

// sharedEvenly allows the difference that the balancer allows, and the sessions of the residents.
func (d deployment) sharedEvenly(sessions map[string]int) bool {
	for _, p := range d.Peers {
		for _, other := range d.NodesIn(p.Region) {
			if sessions[p.ID]-sessions[other] > max(20, sessions[other]/4)+2 {
				return false
			}
		}
	}
	return true
}

func (d deployment) expectFeaturesWork() {
	for i := 0; i < len(d.Users); i += 2 {
		ann, bob := d.Users[i], d.Users[i+1]
		d.Await("the list of "+bob.Name, time.Minute, func() bool {
			return strings.Count(simcluster.Conversations(d.T, bob.Client, bob.Name), "good morning") == simcluster.RoomsPerUser
		})
		if regionOf(bob.Client) != bob.Region {
			d.T.Errorf("%s is connected in %s", bob.Name, regionOf(bob.Client))
		}
		ok(d.T, bob.Close())
		pushes := len(d.Providers.Received(bob.Phone))
		seq := simcluster.Say(d.T, ann.Client, client.Message{Room: ann.Rooms[0], Content: "lunch?"})
		d.Await("the push and webhook for "+bob.Name, time.Minute, func() bool {
			return len(d.Providers.Received(bob.Phone)) > pushes && d.Webhook.Has(ann.Rooms[0]) == seq
		})
	}
}

func TestNearestNodeFailsAndReturns(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1), pop("sin", 3), pop("nrt", 1)}, func(t *testing.T, d deployment) {
		cfg := d.ConfigAt(d.HostIn("sin"), "ann")
		storage, err := client.NewFileStorage(t.TempDir())
		ok(t, err)
		cfg.Storage = storage
		d.Device("ann", "fcm")
		d.Tell("bob", "ann", "welcome")
		d.Read("ann", client.DirectRoom("ann", "bob")) // the inbox now has a backlog for push
		start := time.Now()
		ann := d.DialAll(cfg)[0]
		d.awaitSession(ann, "sin", time.Second)
		arrived := time.Now()
		d.Await("the inbox", 2*time.Second, func() bool { return d.holds("sin", "inbox/ann") })
		t.Logf("the inbox is in sin after %v", time.Since(start))
		first := d.whereabouts("ann")
		if first.Home != "sin" || first.First < arrived.Add(-100*time.Millisecond).UnixMilli() {
			t.Errorf("the first contact has counted: %+v", first)
		}
		d.expectCallThroughOwnNode(ann, d.visit("fra", "bob"))
		simcluster.CreateGroup(t, d.Server, ann, "~fra/yard")
		seq := simcluster.Say(t, ann, client.Message{Room: "~fra/yard", Content: "hello"})
		sendsOnce := func(region string) {
			t.Helper()
			start := time.Now()
			seq++
			got := simcluster.Say(t, ann, client.Message{Room: "~fra/yard", Content: "hello"})
			if got != seq || regionOf(ann) != region || time.Since(start) > 20*time.Second {
				t.Errorf("got seq %d through %s after %v, want %d through %s", got, regionOf(ann), time.Since(start), seq, region)
			}
		}

		killed, _ := ann.Node()
		d.Kill(killed, 100)
		sendsOnce("sin")
		d.Start(killed)
		d.Isolate("sin")
		sendsOnce("nrt")
		time.Sleep(time.Minute)
		d.Net.Heal()
		d.awaitSession(ann, "sin", 5*time.Minute)
		sendsOnce("sin")
		if now := d.whereabouts("ann"); now != first {
			t.Errorf("the failover changed %+v to %+v", first, now)
		}

		time.Sleep(time.Second)
		drained, _ := ann.Node()
		_, err = d.Asked(drained, "node.drain", drained)
		ok(t, err)
		ok(t, d.Died(drained, time.Minute))
		sendsOnce("sin")

		ok(t, ann.Close())
		d.Kill("fra-1", 100)
		if got := regionOf(d.DialAll(cfg)[0]); got != "sin" {
			t.Errorf("without the first node, a later client starts in %s", got)
		}
	})
}

func (d deployment) expectCallThroughOwnNode(ann, bob *client.Client) {
	do := func(c *client.Client, action string, seq uint64) admin.CallStatus {
		request := admin.CallRequest{Action: action, Seq: seq, Device: "phone"}
		status, err := admin.SyncCall.Call(d.T.Context(), c, admin.SyncCallArgs{Room: client.DirectRoom("ann", "bob"), Request: request})
		ok(d.T, err)
		return status
	}
	relays := do(ann, "answer", do(bob, "start", 0).Call.Seq).Relays
	if node, _ := ann.Node(); !strings.Contains(fmt.Sprint(relays), simcluster.PublicAddr(node)) {
		d.T.Errorf("a call through %s has the relays %v", node, relays)
	}
}

func TestNearestNodeChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		simnet.AdvanceClock(t)
		d := deployment{simcluster.NewDeployment(t, pop("fra", 1), pop("iad", 1))}
		defer d.Close()
		host := d.HostIn("jfk")
		socket := &simcluster.Roaming{W: d.World, Conn: d.Net.Conn(host + ":9000")}
		tr := &quic.Transport{Conn: socket}
		t.Cleanup(func() { _ = tr.Close() })
		var from atomic.Value
		from.Store(host)
		cfg := d.ClientConfig(d.Key, "ann", tr, func() string { return from.Load().(string) })
		cfg.Addrs, cfg.Nearest = []string{simcluster.SharedAddr}, true
		ann := d.DialAll(cfg)[0]
		d.awaitSession(ann, "iad", 5*time.Second)

		time.Sleep(2 * time.Minute) // until the cluster has no news for its clients
		host = d.HostIn("lhr")
		from.Store(host)
		socket.Move(host + ":9000")
		d.awaitSession(ann, "fra", 30*time.Second)

		time.Sleep(5 * time.Second)
		d.Open(pop("lhr", 1))
		d.awaitSession(ann, "lhr", 2*time.Minute)

		time.Sleep(5 * time.Second)
		d.CutOffNode("lhr-1") // the client still reaches it
		d.awaitSession(ann, "fra", 20*time.Second)
	})
}

func TestSearchDelaysNoClient(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1), pop("sin", 1)}, func(t *testing.T, d deployment) {
		firstSend := func(user string, nearest bool) (*client.Client, time.Duration) {
			host := d.HostIn("sin")
			d.Net.Cut([]string{host}, []string{d.Host("sin-1")})
			cfg := d.ConfigAt(host, user)
			cfg.Nearest = nearest
			start := time.Now()
			c := d.DialAll(cfg)[0]
			simcluster.CreateGroup(t, d.Server, c, "of-"+user)
			return c, time.Since(start)
		}
		_, without := firstSend("ann", false)
		bob, with := firstSend("bob", true)
		t.Logf("connected and acknowledged after %v, and after %v without a search", with, without)
		if with > without+5*time.Millisecond {
			t.Error("the search delays the client")
		}
		for range 30 {
			if wait := took(t, "a send", send(bob, "of-bob")); wait > rtt("sin", "fra")+near {
				t.Errorf("a send took %v", wait)
			}
		}
		d.Net.Heal()
		d.awaitSession(bob, "sin", time.Minute)
	})
}

// The new device's inbox is out of reach at first, so its claim to the user's one slot is late.
func TestNewDeviceClaimsItsSlotBeforeItMoves(t *testing.T) {
	inWorld(t, threeRegions, func(w *world) { w.Survive, w.Before = geo.SurviveNone, nil }, func(t *testing.T, w *world) {
		w.set("devices=one")
		user := w.named("ann", "iad", client.InboxRoom)
		w.connect(user, "iad-1")
		time.Sleep(2 * time.Second)
		w.CutOffNode("iad-1")
		time.Sleep(20 * time.Second)
		second := w.DialWith(func(c *client.Config) { c.Addrs, c.Nearest = c.Addrs[1:], true }, w.Key, user, 2, 0)
		defer second.Close()
		time.Sleep(5 * time.Second)
		w.Net.Heal()
		time.Sleep(time.Minute)
		if took(t, "a send", send(second, "lobby")); regionOf(second) != "sin" {
			t.Errorf("the new device is in %s", regionOf(second))
		}
	})
}

func TestNodesOfARegionShareSearchingClients(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 2)}, func(t *testing.T, d deployment) {
		var configs []client.Config
		for i := range 30 {
			configs = append(configs, d.ConfigAt(d.HostIn("fra"), fmt.Sprint("user-", i)))
			configs[i].Addrs = []string{simcluster.PublicAddr("fra-1")}
		}
		clients := d.DialAll(configs...)
		d.Await("the balancer", time.Minute, func() bool { return sessionsByNode(clients)["fra-2"] >= 12 })
	})
}

func TestWhichAddressesClientsLearn(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 1)}, func(t *testing.T, d deployment) {
		const private = "10.0.0.200"
		expect := func(when, host, want string) {
			t.Helper()
			if got := d.offered(host); got != want {
				t.Errorf("%s: %s is offered %q, want %q", when, host, got, want)
			}
		}
		staysIn := func(city, region string) {
			t.Helper()
			c := d.visit(city, "ann")
			if time.Sleep(5 * time.Second); regionOf(c) != region {
				t.Errorf("a client from %s is in %s, want %s", city, regionOf(c), region)
			}
			ok(t, c.Close())
		}
		expect("at first", d.HostIn("iad"), "fra-1 iad-1 sin-1 | fra-1 iad-1 sin-1")

		d.restart("iad-1", func(c *starling.Config) { c.PublicAddress = simcluster.PublicAddr("sin-1") })
		expect("with one name in two regions", d.HostIn("iad"), "fra-1 sin-1 | fra-1")
		if found := fmt.Sprint(simcluster.Headlines(d.Diagnose("fra-1"))); !strings.Contains(found, "public_address_ambiguous") {
			t.Errorf("doctor finds %s", found)
		}

		d.restart("iad-1", func(c *starling.Config) { c.PublicAddress = "" })
		d.Resolve(simcluster.SharedAddr, "iad-1")
		expect("at a private node", private, "10.0.1.1:7400 fra-1 sin-1 | fra-1 10.0.1.1:7400 sin-1")
		expect("at a private node", d.HostIn("iad"), simcluster.SharedAddr+" fra-1 sin-1 | fra-1 sin-1")
		d.Resolve(simcluster.SharedAddr, "fra-1")
		expect("behind source NAT", private, "fra-1 sin-1 | fra-1 sin-1")
		expect("with a private node", d.HostIn("iad"), "fra-1 sin-1 | fra-1 sin-1")
		staysIn("iad", "fra")

		d.restart("iad-1", func(c *starling.Config) { c.PublicAddress, c.AdvertiseClients = "", []string{"proxy:443"} })
		d.Resolve(simcluster.SharedAddr, "iad-1")
		expect("behind a proxy", private, "proxy:443 |")
		staysIn("sin", "iad")

		d.Resolve(simcluster.SharedAddr, "fra-1")
		d.Add("fra", "allow=fra,iad")
		ok(t, d.Put("*", "fra", "allow=fra,iad"))
		time.Sleep(time.Second)
		expect("with a residency rule", d.HostIn("sin"), "fra-1 | fra-1")
		d.Resolve(simcluster.SharedAddr, "sin-1")
		staysIn("sin", "fra")

		simcluster.OperateFirst(d.World, admin.DeleteRule, admin.DeleteRuleArgs{ID: "delete", App: "demo", Pattern: "*"})
		d.Resolve(simcluster.SharedAddr, "fra-1")
		staysIn("sin", "sin")
		simcluster.OperateFirst(d.World, admin.RevokeNode, admin.ChangeNodeArgs{ID: "revoke", Node: "sin-1"})
		_ = d.Died("sin-1", 30*time.Second)
		expect("after a revocation", d.HostIn("sin"), "fra-1 | fra-1")

		d.AddSite("plant", 1, "demo")
		d.restart("plant-1", func(c *starling.Config) { c.Reachability = starling.ReachFull })
		expect("with a site", d.HostIn("fra"), "fra-1 | fra-1")
		d.restart("fra-1", func(c *starling.Config) { c.PublicAddress = "" })
		expect("with a site", private, "10.0.0.1:7400 10.0.1.1:7400 | 10.0.0.1:7400")
		d.Resolve(simcluster.SharedAddr, "plant-1")
		staysIn("fra", "plant")
		d.CutSite("plant")
		time.Sleep(time.Minute)
		staysIn("fra", "plant")
	})
}
