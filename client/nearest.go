package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// The client's side of "Nearest node" in docs/reference/protocol.md.
const (
	maxSearchSteps, maxProbeURLs = 16, 8
	searchRetryDelay             = time.Minute
	searchStepTimeout            = 10 * time.Second
	// The first request of a measurement also opens the connection.
	measureRequests, measureTimeout = 3, 3 * time.Second
	// A node that is clearGain times nearer than the present one ends the other measurements.
	clearGain   = 4
	unreachable = -1
)

// searchLoop looks for a nearer node at the start of the link, and again when the node says so.
func (l *link) searchLoop() {
	for {
		wait, err := l.search()
		if err != nil {
			l.c.cfg.Log.Debug("cannot search for the nearest node", "err", err)
			if e := new(wire.Error); errors.As(err, &e) && !e.Retryable { // such as an older node
				return
			}
			wait = searchRetryDelay
		}
		select {
		case <-time.After(wait):
		case delay := <-l.searchAgain:
			pause(l.ctx, delay)
		case <-l.ctx.Done():
			return
		}
	}
}

// search follows the node's advice, and returns the time until the next search.
func (l *link) search() (time.Duration, error) {
	_, rtt, err := l.timedAsk(pingFrame())
	if err != nil {
		return 0, err
	}
	report := admin.NearestReport{State: l.c.known.state(), Address: l.addr, RTT: rtt}
	for range maxSearchSteps {
		query := admin.NearestNode.Query(admin.NearestArgs{Report: report})
		answer, rtt, err := l.timedAsk(&wire.Frame{Body: &wire.Frame_Query{Query: query}})
		if err != nil {
			return 0, err
		}
		advice, err := admin.NearestNode.Decode(answer.GetAnswer().GetJson())
		if err != nil {
			return 0, err
		}
		l.c.known.remember(l.addr, advice)
		report.State, report.RTT, report.Probes = advice.State, min(report.RTT, rtt), nil
		switch {
		case len(advice.Probe) > 0:
			report.Probes = l.measureAll(advice.Probe[:min(len(advice.Probe), maxProbeURLs)], report.RTT/clearGain)
		case advice.Move == "":
			return max(time.Second, time.Duration(advice.AgainMs)*time.Millisecond), nil
		case l.moveTo(advice.Move):
			return searchRetryDelay, nil
		}
	}
	return searchRetryDelay, nil
}

func (l *link) timedAsk(request *wire.Frame) (_ *wire.Frame, ms float64, _ error) {
	ctx, cancel := context.WithTimeout(l.ctx, searchStepTimeout)
	defer cancel()
	began := time.Now()
	answer, err := l.session.Ask(ctx, request)
	return answer, millisSince(began), err
}

func millisSince(t time.Time) float64 { return float64(time.Since(t).Microseconds()) / 1000 }

// moveTo ends the link if the client can connect to addr instead.
func (l *link) moveTo(addr string) bool {
	ctx, cancel := context.WithTimeout(l.ctx, dialTimeout)
	defer cancel()
	next, err := l.c.connect(ctx, addr)
	if err != nil {
		return false
	}
	if !l.handOver(&standby{addr, next}, errNearer) {
		next.close()
	}
	return true
}

// measureAll measures URLs concurrently. It leaves out those that are unfinished when one is below enough.
func (l *link) measureAll(urls []string, enough float64) map[string]float64 {
	ctx, cancel := context.WithTimeout(l.ctx, measureTimeout)
	defer cancel()
	type result struct {
		url string
		ms  float64
	}
	results := make(chan result, len(urls))
	for _, u := range urls {
		l.c.work.Go(func() { results <- result{u, l.c.measure(ctx, u)} })
	}
	times := map[string]float64{}
	for range urls {
		r := <-results
		if times[r.url] = r.ms; r.ms != unreachable && r.ms < enough {
			break
		}
	}
	return times
}

// measure returns the shortest round trip to a probe URL in milliseconds, or unreachable.
func (c *Client) measure(ctx context.Context, probe string) float64 {
	u, err := url.Parse(probe)
	if err != nil || u.Scheme != "https" {
		return unreachable
	}
	transport := c.httpTransport(u.Host)
	defer transport.CloseIdleConnections()
	request := (&http.Request{Method: http.MethodGet, URL: u, Header: http.Header{}}).WithContext(ctx)
	least := float64(measureTimeout.Milliseconds())
	for range measureRequests {
		began := time.Now()
		response, err := transport.RoundTrip(request)
		if err != nil {
			return unreachable
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusNoContent {
			return unreachable
		}
		least = min(least, millisSince(began))
	}
	return least
}
