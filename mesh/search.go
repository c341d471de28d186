package mesh

import (
	"context"
	crand "crypto/rand"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// knockBytes is the size of a knock: a packet of no connection, which a QUIC server answers with
	// a stateless reset of 42 bytes. An unanswered handshake costs over 10 kB.
	knockBytes = 48
	// The first round of a search knocks at up to firstKnocks addresses, and later ones at laterKnocks.
	firstKnocks, laterKnocks = 16, 3
	// A round lasts a thirtieth of the search so far, within these bounds.
	minSearchRound, maxSearchRound = time.Second, 10 * time.Second
	// avoidRounds is how many rounds a search leaves out the candidates that have failed before.
	avoidRounds = 5
)

// A candidate is a path to a possible hub. node is empty for a seed.
type candidate struct {
	node, addr string
	tcp        bool
}

// A response is a candidate that has answered, at a UDP address or with a TCP connection.
type response struct {
	candidate
	udp *net.UDPAddr
	raw net.Conn
}

// A search collects the answers to knocks. A leaf runs one at a time.
type search struct {
	knocked  sync.Map // response by netip.AddrPort
	answered chan response
}

func (m *Mesh) beginSearch() (s *search, end func()) {
	s = &search{answered: make(chan response, 1)}
	m.leaf.search.Store(s)
	return s, func() { m.leaf.search.Store(nil) }
}

// received is called for each packet during a search.
func (s *search) received(from netip.AddrPort) {
	if r, ok := s.knocked.Load(from); ok {
		select {
		case s.answered <- r.(response):
		default:
		}
	}
}

// knock does not block.
func (m *Mesh) knock(ctx context.Context, s *search, c candidate) {
	m.wg.Go(func() {
		to, err := m.resolver.resolve(ctx, c.addr)
		if err != nil {
			return
		}
		s.knocked.Store(addrPort(to), response{candidate: c, udp: to})
		p, tag := make([]byte, knockBytes), tagOf(c.node)
		_, _ = crand.Read(p)
		p[0] = 0x40 // a short header
		copy(p[1:], tag[:])
		_, _ = m.transport.WriteTo(p, to) // like a lost packet
	})
}

// connect passes a TCP connection to found, unless ctx ends first.
func (m *Mesh) connect(ctx context.Context, c candidate, found chan<- response) {
	dialing, cancel := context.WithTimeout(ctx, maxSearchRound)
	defer cancel()
	host, err := m.resolver.host(dialing, c.addr)
	if err != nil {
		return
	}
	raw, err := m.cfg.DialTCP(dialing, host)
	if err != nil {
		m.log.Debug("cannot connect over TCP", "addr", c.addr, "err", err)
		return
	}
	select {
	case found <- response{candidate: c, raw: raw}:
	case <-ctx.Done():
		_ = raw.Close()
	}
}

// allowsHub reports whether the hub may be in a region.
func (m *Mesh) allowsHub(region string) bool {
	if len(m.cfg.UplinkRegions) > 0 {
		return slices.Contains(m.cfg.UplinkRegions, region)
	}
	return !slices.Contains(m.admitted.Load().NoHubIn, region)
}

// lacksHub reports whether a.NoHubIn applies, and excludes all ordinary nodes.
func (m *Mesh) lacksHub(a *Admission) bool {
	for id, n := range a.Nodes {
		if !n.Site && !a.Revoked[id] && !slices.Contains(a.NoHubIn, n.Region) {
			return false
		}
	}
	return len(a.NoHubIn) > 0 && len(m.cfg.UplinkRegions) == 0
}

// candidates returns the possible hubs that keep accepts, in random order. It includes the seeds,
// because all addresses may have changed during a cut.
func (m *Mesh) candidates(tcp bool, keep func(candidate) bool) (all []candidate) {
	if tcp && m.cfg.DialTCP == nil || !tcp && m.cfg.TCPOnly {
		return nil
	}
	seeds, revoked := slices.Clone(m.seeds), m.admitted.Load().Revoked
	for _, p := range m.View().Members {
		if revoked[p.ID] {
			continue
		}
		seeds = slices.DeleteFunc(seeds, func(addr string) bool { return addr == p.Addr })
		stopping := p.ID == m.leaf.stopping && time.Since(m.leaf.stoppedAt) < leaveTimeout*3/2
		if !p.Site && !p.Outbound && p.Addr != "" && !stopping && m.allowsHub(p.Region) {
			all = append(all, candidate{p.ID, p.Addr, tcp})
		}
	}
	for _, addr := range seeds {
		all = append(all, candidate{"", addr, tcp})
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return slices.DeleteFunc(all, func(c candidate) bool { return !keep(c) })
}

// findHub returns the first candidate that answers, and prefers UDP. It gives up after a number of
// rounds, unless that is negative.
func (m *Mesh) findHub(ctx context.Context, rounds int, keep func(candidate) bool) (response, bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, end := m.beginSearch()
	defer end()
	connected, began := make(chan response), time.Now()
	for round, knocks := 0, firstKnocks; round != rounds && ctx.Err() == nil && m.isLeaf(); round, knocks = round+1, laterKnocks {
		udp, tcp := m.candidates(false, keep), m.candidates(true, keep)
		if rounds > 0 && len(udp)+len(tcp) == 0 {
			break
		}
		for _, c := range udp[:min(len(udp), knocks)] {
			m.knock(ctx, s, c)
		}
		if len(tcp) > 0 && (len(udp) == 0 || round%2 == 1) {
			m.wg.Go(func() { m.connect(ctx, tcp[0], connected) })
		}
		select {
		case r := <-s.answered:
			return r, true
		case r := <-connected:
			if c := (candidate{r.node, r.addr, false}); slices.Contains(udp, c) { // the line may just have returned
				m.knock(ctx, s, c)
				select {
				case better := <-s.answered:
					_ = r.raw.Close()
					return better, true
				case <-time.After(minSearchRound):
				case <-ctx.Done():
				}
			}
			return r, true
		case <-time.After(min(max(minSearchRound, time.Since(began)/30), maxSearchRound) - rand.N(minSearchRound/10)):
		case <-ctx.Done():
		}
	}
	return response{}, false
}
