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
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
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
