package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// prometheus watches the mesh that it calls job.
type prometheus struct{ url, job string }

// look returns how a region and the others were until now. It counts crashes over crashesSince.
func (p *prometheus) look(ctx context.Context, region string, since, crashesSince time.Duration) (*look, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	within := fmt.Sprintf("[%ds]", int(since.Seconds()))
	found, err := p.ask(ctx, fmt.Sprintf("group by (instance, node) (last_over_time(starling_info{job=%q,region=%q}[2m]))", p.job, region))
	if err != nil || len(found) == 0 {
		return &look{}, err
	}
	nodes := map[string]bool{} // one may have come back at another address
	var addresses []string
	for _, n := range found {
		nodes[n.Metric["node"]] = true
		addresses = append(addresses, regexp.QuoteMeta(n.Metric["instance"]))
	}
	here := fmt.Sprintf("job=%q,instance=~%q", p.job, strings.Join(addresses, "|"))
	others := strings.Replace(here, "=~", "!~", 1)
	crashes, err1 := p.value(ctx, crashQuery(here, crashesSince))
	sends, err2 := p.value(ctx, "sum(increase(starling_sends_ended_total{"+here+"}"+within+"))"+
		" + sum(increase(starling_sends_refused_total{"+here+`,code=~"overloaded|internal"}`+within+"))")
	l := &look{Nodes: len(nodes), Crashes: crashes, Sends: sends}
	rules, err3 := p.objectives(ctx)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	for _, r := range rules {
		region, err1 := p.burn(ctx, r, here, within)
		rest, err2 := p.burn(ctx, r, others, within)
		if errors.Is(err2, errNothing) {
			err2 = nil // there is no other region
		}
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		l.Objectives = append(l.Objectives, objective{r.name, region, rest})
	}
	return l, nil
}

// crashQuery counts the recent restarts of some nodes. It rounds since down, to exclude the deployment's restart.
func crashQuery(nodes string, since time.Duration) string {
	const (
		start   = "process_start_time_seconds{%[1]s}"
		clock   = "starling_clock_seconds{%[1]s}"
		changes = "changes(" + start + "[%[2]ds])"
		// The age of a process does not depend on how far the node's clock is off.
		age = clock + " - " + start + " + time() - timestamp(" + clock + ")"
		// Only its age shows a restart before the first scrape. A node that was added later does not count.
		young = "((" + age + " < bool %[2]d) and last_over_time(" + start + "[5m] offset %[2]ds))"
		// A node has no start time if its systemd unit sets ProcSubset=pid. A restart also resets its CPU time.
		resets = "resets(process_cpu_seconds_total{%[1]s}[%[2]ds])"
	)
	return fmt.Sprintf("sum("+changes+" > 0 or "+young+" or "+changes+" or "+resets+")", nodes, int(since.Seconds()))
}

// rule is an objective as Prometheus records it for a whole mesh: what goes wrong in a second, and what may.
type rule struct{ name, bad, allowed string }

// objectives returns those that Prometheus watches, so that there is one place that says what they are.
func (p *prometheus) objectives(ctx context.Context) (all []rule, err error) {
	var answer struct {
		Groups []struct {
			Rules []struct {
				Name, Query string
				Labels      map[string]string
			}
		}
	}
	if err := p.get(ctx, "rules?type=record", &answer); err != nil {
		return nil, err
	}
	allowed := map[string]string{}
	for _, g := range answer.Groups {
		for _, r := range g.Rules {
			switch slo := r.Labels["slo"]; r.Name {
			case "starling:slo_bad:rate5m":
				all = append(all, rule{name: slo, bad: r.Query})
			case "starling:slo_allowed:rate5m":
				allowed[slo] = r.Query
			}
		}
	}
	for i := range all {
		all[i].allowed = allowed[all[i].name]
	}
	if len(all) == 0 {
		return nil, errors.New("no SLO rules found: load deploy/observability/rules.yaml into Prometheus")
	}
	return all, nil
}

// ranged is a series of the last five minutes, as Prometheus writes it in what it answers.
var ranged = regexp.MustCompile(`(\w+)(?:\{([^{}]*)\})?\[5m\]`)

// of returns a rule's expression for some nodes and another time.
func of(expr, nodes, within string) (string, error) {
	scoped := ranged.ReplaceAllString(expr, "$1{"+strings.ReplaceAll(nodes, "$", "$$")+",$2}"+within)
	if scoped == expr || strings.Contains(scoped, "[5m]") && within != "[5m]" {
		return "", fmt.Errorf("SLO expression must consist of 5-minute rates: %s", expr)
	}
	return scoped, nil
}

// burn returns how many times as much goes wrong as may.
func (p *prometheus) burn(ctx context.Context, r rule, nodes, within string) (float64, error) {
	bad, err1 := of(r.bad, nodes, within)
	allowed, err2 := of(r.allowed, nodes, within)
	if err := errors.Join(err1, err2); err != nil {
		return 0, err
	}
	return p.value(ctx, "("+bad+") / ("+allowed+")")
}

// sample is one series of an answer.
type sample struct {
	Metric map[string]string
	Value  [2]any // when, and what
}

// errNothing says that Prometheus has no figures of what it was asked for.
var errNothing = errors.New("no samples yet")

// value returns what a query comes to.
func (p *prometheus) value(ctx context.Context, query string) (float64, error) {
	found, err := p.ask(ctx, query)
	if err != nil {
		return 0, err
	}
	if len(found) == 0 {
		return 0, fmt.Errorf("%w for %s", errNothing, query)
	}
	return strconv.ParseFloat(fmt.Sprint(found[0].Value[1]), 64)
}

func (p *prometheus) ask(ctx context.Context, query string) ([]sample, error) {
	var answer struct{ Result []sample }
	err := p.get(ctx, "query?query="+url.QueryEscape(query), &answer)
	return answer.Result, err
}

func (p *prometheus) get(ctx context.Context, path string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(p.url, "/")+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: into}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return fmt.Errorf("invalid response from Prometheus (%s): %w", resp.Status, err)
	}
	if answer.Error != "" {
		return fmt.Errorf("query rejected by Prometheus: %s", answer.Error)
	}
	return nil
}
