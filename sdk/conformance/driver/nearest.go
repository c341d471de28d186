package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// searchLog is what a proxy has seen of its client's searches for the nearest node.
type searchLog struct {
	reports, stateless, moves int
	violation                 error // the first one
}

func (l *searchLog) violate(format string, args ...any) {
	l.violation = cmp.Or(l.violation, fmt.Errorf(format, args...))
}

// translateReport gives a client's report the nodes' own addresses. It also removes what a busy machine
// adds: time beyond a route's delay, and timeouts of working probes, which the node then asks for again.
// The proxy is locked.
func (p *proxy) translateReport(s *session, f *wire.Frame) {
	query, own := f.GetQuery(), p.routes[s.node]
	var report admin.NearestReport
	if len(query.Args) != 1 || json.Unmarshal([]byte(query.Args[0]), &report) != nil {
		p.searches.violate("invalid report %q", query.Args)
		return
	}
	p.logf("the client reports %v ms and %v", report.RTT, report.Probes)
	if report.Address != own.addr {
		p.searches.violate("a report has the address %q instead of %q", report.Address, own.addr)
	}
	s.reportID = f.Id
	p.searches.reports++
	if report.State == "" {
		p.searches.stateless++
	}
	probes := map[string]float64{}
	for n, r := range p.routes {
		mustFail := r.fault == unreachable || r.fault == untrusted
		for probe, ms := range report.Probes {
			if path, ok := strings.CutPrefix(probe, "https://"+r.addr+"/"); ok && (ms >= 0 || mustFail) {
				probes["https://"+n.Addr+"/"+path] = r.withoutNoise(ms)
			}
		}
	}
	report.Address, report.RTT, report.Probes = s.node.Addr, own.withoutNoise(report.RTT), probes
	query.Args[0] = encode(report)
}

func (r *route) withoutNoise(ms float64) float64 { return min(ms, float64(r.delay.Milliseconds()+1)) }

// translateAdvice gives a node's advice the proxy's addresses. The proxy is locked.
func (p *proxy) translateAdvice(s *session, answer *wire.Answer) {
	var advice admin.NearestAdvice
	if err := json.Unmarshal(answer.Json, &advice); err != nil {
		p.searches.violate("invalid advice: %w", err)
		return
	}
	for i, addr := range advice.Nodes {
		advice.Nodes[i] = p.proxyAddr(addr)
	}
	for i, probe := range advice.Probe {
		if u, err := url.Parse(probe); err == nil {
			u.Host = p.proxyAddr(u.Host)
			advice.Probe[i] = u.String()
		}
	}
	if advice.Move != "" {
		advice.Move = p.proxyAddr(advice.Move)
		p.searches.moves++
	}
	s.settled, answer.Json = advice.AgainMs > 0, []byte(encode(advice))
	p.logf("%s advises: probe %v, move %q, again in %d ms", s.node.ID, advice.Probe, advice.Move, advice.AgainMs)
}

// askToSearch sends a Goaway with search. The proxy's rules end with the present session.
func askToSearch(ctx context.Context, u *user, _ step) (any, error) {
	s, err := u.session(ctx)
	if err != nil {
		return nil, err
	}
	u.proxy.limitRules(s)
	u.proxy.mu.Lock()
	s.settled = false
	u.proxy.mu.Unlock()
	return nil, s.client.write(&wire.Frame{Body: &wire.Frame_Goaway{Goaway: &wire.Goaway{Search: true, AfterMaxMs: goawayWindowMs}}})
}

// awaitLocation waits until the client's location matches, unless the client has broken the protocol.
func awaitLocation(ctx context.Context, u *user, s step) (location any, violation error) {
	timeout := retry(ctx, remotePoll, func() error {
		if location, violation = u.proxy.location(); violation != nil {
			return nil
		}
		return check(s, location, nil)
	})
	return location, cmp.Or(violation, timeout)
}

func (p *proxy) location() (_ any, violation error) {
	s := cmp.Or(p.current(), new(session))
	open, _ := p.totals()
	p.mu.Lock()
	defer p.mu.Unlock()
	var requests, hellos, uploads []int
	for _, n := range p.cluster.nodes {
		r := p.routes[n]
		requests, hellos, uploads = append(requests, r.requests), append(hellos, r.hellos), append(uploads, r.uploads)
	}
	return generic(object{
		"node": slices.Index(p.cluster.nodes, s.node) + 1, "settled": s.settled, "open": open,
		"reports": p.searches.reports, "stateless": p.searches.stateless, "moves": p.searches.moves,
		"requests": requests, "hellos": hellos, "uploads": uploads,
	}), p.searches.violation
}

// awaitOffers waits until each node of a cluster in threeRegions offers all regions to clients.
func (c *cluster) awaitOffers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for _, n := range c.nodes {
		if err := retry(ctx, remotePoll, func() error { return c.checkOffers(ctx, n) }); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) checkOffers(ctx context.Context, n *node) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+n.Addr+"/v1/bootstrap", nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.key.mint(c.app, "driver", time.Hour))
	response, err := (&http.Transport{TLSClientConfig: c.tls, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var bootstrap struct{ Regions []object }
	if json.NewDecoder(response.Body).Decode(&bootstrap) != nil || len(bootstrap.Regions) < len(c.nodes) {
		return fmt.Errorf("%s offers only the regions %v (HTTP %d)", n.ID, bootstrap.Regions, response.StatusCode)
	}
	return nil
}
