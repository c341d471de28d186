package nearest

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// A model is a client that follows the protocol, in a cluster with three nodes in each region.
type model struct {
	t      *testing.T
	offers []offer
	now    time.Time

	city    string
	network uint32
	extra   func() float64 // added to each round trip
	// The client cannot probe the region dark, and cannot open a session in the region refusing.
	dark, refusing string

	at            offer
	dialed        string
	advice        admin.NearestAdvice
	settled       bool
	probes, moves int
}

func offersIn(regions ...string) (offers []offer) {
	for _, region := range regions {
		for i := range 3 {
			node := fmt.Sprint(region, "-", i+1)
			offers = append(offers, offer{node: node, region: region, listing: listing{address: node + ":443"}})
		}
	}
	return offers
}

func newModel(t *testing.T, city string, regions ...string) *model {
	offers := offersIn(regions...)
	return &model{t: t, offers: offers, now: time.Unix(1e9, 0), city: city, extra: func() float64 { return 0 }, at: offers[0], dialed: "shared:443"}
}

func (m *model) rtt(region string) float64 {
	rtt, _ := geo.Pops().RTT(m.city, region)
	return cluster.Millis(rtt) + m.extra()
}

func (m *model) connect(address string) {
	if o := m.offers[slices.IndexFunc(m.offers, func(o offer) bool { return o.address == address })]; o.region != m.refusing {
		m.at, m.dialed = o, address
	}
}

// search follows the advice until it says to wait.
func (m *model) search() *model {
	m.t.Helper()
	var probes map[string]float64
	for range 32 {
		s := search{
			now: m.now, region: m.at.region, address: m.at.address, offers: slices.Clone(m.offers), distances: geo.Pops(),
			report: admin.NearestReport{Address: m.dialed, RTT: m.rtt(m.at.region), Probes: probes}, state: parseState(m.advice.State, m.network, m.now),
		}
		if m.advice, m.settled = s.advise(); m.advice.AgainMs > 0 {
			return m
		}
		if m.advice.Move != "" {
			if rtt, probed := probes["https://"+m.advice.Move+ProbePath+"?region="+m.advice.Move[:3]]; !probed || rtt < 0 {
				m.t.Fatalf("a move to %s follows the probes %v", m.advice.Move, probes)
			}
			m.moves++
			m.connect(m.advice.Move)
		}
		probes = map[string]float64{}
		for _, url := range m.advice.Probe {
			m.probes++
			_, region, _ := strings.Cut(url, "=")
			if probes[url] = m.rtt(region); region == m.dark {
				probes[url] = -1
			}
		}
	}
	m.t.Fatalf("the search from %s does not end: %+v", m.city, m.advice)
	return nil
}

func (m *model) wait(d time.Duration) *model {
	for end := m.now.Add(d); ; m.search() {
		next := m.now.Add(time.Duration(m.advice.AgainMs) * time.Millisecond)
		if next.After(end) {
			return m
		}
		m.now = next
	}
}

func (m *model) expect(region string, settled bool) {
	m.t.Helper()
	if m.at.region != region || m.settled != settled {
		m.t.Errorf("in %s, settled: %v; want %s, %v; %+v", m.at.region, m.settled, region, settled, m.advice)
	}
}

func TestClientsFindTheirBestRegion(t *testing.T) {
	random, cities := testseed.Rand(t), slices.Clone(geo.Pops().Regions())
	var clients, atBest, probes float64
	for range 50 {
		random.Shuffle(len(cities), func(i, j int) { cities[i], cities[j] = cities[j], cities[i] })
		for _, city := range cities {
			m, lastMile := newModel(t, city, cities[:10]...), 30*random.Float64()
			m.extra = func() float64 { return lastMile }
			m.search()
			clients, probes = clients+1, probes+float64(m.probes)
			if !slices.ContainsFunc(cities[:10], func(r string) bool { return m.rtt(r)+10 < m.rtt(m.at.region) }) {
				atBest++
			}
		}
	}
	t.Logf("%.1f%% are within 10 ms of their best region, after %.1f probes", 100*atBest/clients, probes/clients)
	if atBest/clients < 0.97 || probes/clients > 8 {
		t.Fail()
	}
}

func TestNodesShareARegionEvenly(t *testing.T) {
	sessions := map[string]int{}
	for range 3000 {
		for _, city := range []string{"fra", "sin"} {
			sessions[newModel(t, city, "fra", "sin").search().at.node]++
		}
	}
	t.Log(sessions)
	for _, o := range offersIn("fra", "sin") {
		if n := sessions[o.node]; n < 850 || n > 1150 { // 5.8 standard deviations
			t.Errorf("%s has %d of 3000 clients", o.node, n)
		}
	}
}

func TestJitterCausesNoFlapping(t *testing.T) {
	random := testseed.Rand(t)
	for range 100 {
		m := newModel(t, "ams", "fra", "lhr", "cdg")
		m.extra = func() float64 { return 20 + 60*random.Float64() }
		m.search().wait(time.Hour)
		moves, probes := m.moves, m.probes
		if m.wait(20 * time.Hour); m.moves != moves || m.probes != probes {
			t.Fatalf("a settled client made %d moves and %d probes", m.moves-moves, m.probes-probes)
		}
	}
}

func TestReturnAfterAFailover(t *testing.T) {
	m := newModel(t, "sin", "fra", "sin", "nrt").search()
	m.expect("sin", true)
	if nodes := m.advice.Nodes; nodes[0] == m.dialed || nodes[0][:3]+nodes[1][:3] != "sinnrt" {
		t.Errorf("the fallbacks of %s are %v", m.dialed, nodes)
	}
	m.dark = "sin"
	m.connect(m.advice.Nodes[1])
	m.search().wait(5*time.Hour).expect("nrt", false)
	m.dark = ""
	m.wait(returnInterval).expect("sin", true)
}

func TestUnusableRegionIsTriedRarely(t *testing.T) {
	for _, breaks := range []func(*model){func(m *model) { m.dark = "sin" }, func(m *model) { m.refusing = "sin" }} {
		m := newModel(t, "sin", "fra", "sin")
		breaks(m)
		m.search().expect("fra", false)
		before := m.wait(5 * time.Hour).probes
		m.expect("fra", true)
		if m.wait(10 * time.Hour); m.probes-before > 36 || m.at.region != "fra" {
			t.Errorf("in %s after %d probes in ten hours", m.at.region, m.probes-before)
		}
	}
}

func TestChangesOfNetwork(t *testing.T) {
	m := newModel(t, "lhr", "fra", "lhr", "sin").search()
	m.city, m.network = "fra", 1
	m.search().expect("fra", true)
	m.city = "sin" // behind a balancer that hides the client's address
	m.search().expect("sin", true)
	for i := range 20 {
		m.city, m.network = []string{"fra", "sin"}[i%2], uint32(2+i)
		m.search()
	}
	if m.moves != maxMoves {
		t.Errorf("%d moves, want %d", m.moves, maxMoves)
	}
	m.wait(movePeriod+returnInterval).expect("sin", true)
}

func TestInvalidStateStartsAgain(t *testing.T) {
	for _, state := range []string{"{", "null", `{"v":2}`, `{"v":1,"since":1000000000000}`, `{"v":1,"seed":"` + strings.Repeat("x", maxStateBytes) + `"}`} {
		m := newModel(t, "sin", "fra", "sin")
		m.advice.State = state
		if m.search().expect("sin", true); len(m.advice.State) > 1000 {
			t.Errorf("the state has %d bytes", len(m.advice.State))
		}
	}
}

func TestResidencyLimitsOffers(t *testing.T) {
	only := func(pattern string, regions ...string) directory.Rule {
		return directory.Rule{Pattern: pattern, Class: directory.Class{Allow: regions}}
	}
	transit := only("*", "fra")
	transit.Transit = true
	for _, c := range []struct {
		rules     []directory.Rule
		own, want string
	}{
		{[]directory.Rule{transit}, "sin", "fra iad sin"},
		{[]directory.Rule{only("*", "fra")}, "fra", "fra"},
		{[]directory.Rule{only("*", "fra")}, "sin", "fra leave"},
		{[]directory.Rule{only("plant/*", "plant"), only("eu/*", "fra")}, "sin", "fra (iad) (sin) leave"},
		{[]directory.Rule{only("eu/*", "fra"), only("us/*", "iad")}, "iad", "(fra) iad (sin)"},
		{[]directory.Rule{only("us/*", "iad"), only("*", "fra")}, "sin", "fra iad leave"},
	} {
		offers, restricted := applyResidency(offersIn("fra", "iad", "sin"), c.rules, c.own)
		var got []string
		for _, o := range offers {
			if o.lastResort {
				o.region = "(" + o.region + ")"
			}
			got = append(got, o.region)
		}
		if restricted {
			got = append(got, "leave")
		}
		if got := strings.Join(slices.Compact(got), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestWhichAddressesArePublic(t *testing.T) {
	names := map[string]string{"inner.test": "10.1.1.1", "outer.test": "203.0.113.1"}
	s := &Service{cfg: Config{Lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(names[host])
		return []netip.Addr{ip}, err
	}}}
	for host, warns := range map[string]bool{"inner.test": false, "unknown.test": true} {
		var log strings.Builder
		s.cfg.PublicAddress, s.cfg.Log = host+":443", slog.New(slog.NewTextHandler(&log, nil))
		if s.warnIfUnresolved(t.Context()); strings.Contains(log.String(), host) != warns {
			t.Errorf("%s: logged %q", host, &log)
		}
	}
	for host, want := range map[string][2]bool{ // as a mesh address, and as a public_address
		"203.0.113.1": {true, true}, "[2001:db8::1]": {true, true}, "outer.test": {true, true}, "inner.test": {false, true}, "unknown.test": {false, true},
		"10.0.0.1": {}, "127.0.0.1": {}, "100.64.0.1": {}, "169.254.0.1": {}, "[fd00::1]": {}, "[::ffff:192.168.0.1]": {},
	} {
		for i, declared := range []bool{false, true} {
			if got, _ := s.isPublic(t.Context(), host+":443", declared); got != want[i] {
				t.Errorf("%s, declared: %v: got %v", host, declared, got)
			}
		}
	}
}
