//go:build compat

package compat

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A setup names the build of the CLI and the nodes that run the working tree.
type setup struct {
	name     string
	cli      func(*testing.T) build
	upgraded []string
}

var scenarioNodes = []string{"fra-1", "fra-2", "iad-1"}

// The CLI connects to fra-1, which queries the other nodes. The mixed setups therefore send
// each query from either release to the other.
var (
	allReleased = setup{"released", released, nil}
	candidates  = []setup{
		{"new", current, scenarioNodes},
		{"released CLI, mixed nodes", released, []string{"fra-1", "iad-1"}},
		{"new CLI, mixed nodes", current, []string{"fra-2"}},
	}
)

func (s setup) mixed() bool { return len(s.upgraded) > 0 && len(s.upgraded) < len(scenarioNodes) }

// observed is what one run of the scenario showed to programs.
type observed struct {
	keys, metrics surface
}

// TestJSONKeysAndMetrics runs the same scenario on a released cluster and on each candidate.
func TestJSONKeysAndMetrics(t *testing.T) {
	t.Parallel()
	var (
		wg   sync.WaitGroup
		runs = append([]setup{allReleased}, candidates...)
		seen = make([]*observed, len(runs))
	)
	for i, s := range runs { // the runs mostly wait, so they are not subject to -parallel
		wg.Go(func() { t.Run(s.name, func(t *testing.T) { seen[i] = observe(t, s) }) })
	}
	wg.Wait()
	old := seen[0]
	if old == nil {
		t.Fatal("the scenario did not run on the released build")
	}
	if !strings.Contains(run(t, "", "go", "version", "-m", current(t).binary), "vcs.revision=") {
		maps.DeleteFunc(old.keys, func(key, _ string) bool { return vcsKey.MatchString(key) })
	}
	maps.DeleteFunc(old.metrics, func(name, _ string) bool { return loadHistoryMetric.MatchString(name) })
	for i, s := range candidates {
		now := seen[i+1]
		if now == nil {
			continue // it has failed, or -run has left it out
		}
		t.Run("keys of "+s.name, func(t *testing.T) { requireKept(t, old.keys, now.keys, 1000) })
		if !s.mixed() {
			t.Run("metrics of "+s.name, func(t *testing.T) { requireKept(t, old.metrics, now.metrics, 60) })
		}
	}
}

func observe(t *testing.T, with setup) *observed {
	founder := released(t) // a mixed cluster comes about by upgrading released nodes
	if len(with.upgraded) == len(scenarioNodes) {
		founder = current(t)
	}
	s := newScenario(t, founder, baseline.level, "fra,iad")
	for _, id := range scenarioNodes[1:] {
		s.join(id, founder)
	}
	s.cli = with.cli(t)
	s.waitPlaced()
	if with.mixed() {
		for _, id := range with.upgraded {
			s.restart(id, current(t))
		}
		s.waitPlaced()
	}

	o := &observed{keys: jsonKeys(slices.Concat(s.fill(), s.play("read"), s.play("unarchived"), s.play("operate"))), metrics: surface{}}
	for _, id := range scenarioNodes {
		parseMetrics(o.metrics, s.scrape(id))
	}
	maps.Copy(o.keys, jsonKeys(slices.Concat(s.play("erase"), s.play("remove"))))
	return o
}

// timingDependent matches optional keys whose presence differs between runs of one build:
// a detached command reports whatever progress the node has made by then, and a revoked node has
// a path and a round-trip time only until its link has closed. A restarted node has no estimated
// round-trip time until it has a network coordinate again. A new issuer has a failure only once its
// first fetch has ended.
var timingDependent = regexp.MustCompile(`^((leave|drain) .*: \.(leaving|replicas)|node revoke .*: \.(path|rtt_ms)|rtt.*: \[\]\.estimate_ms|apps issuers put .*: \[\]\.failure)$`)

// loadHistoryMetric matches the metrics that have a sample only if an interval of the load history has ended
// during the run, which depends on the time of day. TestDocumentedMetrics covers them.
var loadHistoryMetric = regexp.MustCompile(`^starling_(region_load|load_forecast|load_forecast_error)(\{|$)`)

// vcsKey matches the keys that a binary built with -buildvcs=false omits.
var vcsKey = regexp.MustCompile(`^version: \.(revision|time)\b`)

// jsonKeys returns an entry for each path in the results, with its JSON type,
// such as "members: [].id (string)".
func jsonKeys(results []result) surface {
	s := surface{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		if timingDependent.MatchString(path) {
			return
		}
		kind := "number"
		switch v := v.(type) {
		case nil:
			s[path] = "" // any type may take the place of null
			return
		case map[string]any:
			kind = "object"
			for key, field := range v {
				walk(path+"."+key, field)
			}
		case []any:
			kind = "array"
			for _, element := range v {
				walk(path+"[]", element)
			}
		case string, bool:
			kind = fmt.Sprintf("%T", v)
		}
		s[path], s[path+" ("+kind+")"] = "", ""
	}
	for _, r := range results {
		for _, v := range r.Values {
			walk(r.Line+": ", v)
		}
	}
	return s
}

func TestJSONKeyComparison(t *testing.T) {
	keys := func(text string) surface {
		values, err := decodeAll(text)
		must(t, err)
		return jsonKeys([]result{{"cmd", values}})
	}
	old := keys(`{"nodes":[{"id":"a"},{"id":"b","rtt":1}],"next":null}`)
	for text, want := range map[string]string{
		`{"nodes":[{"id":"x","rtt":7,"zone":"z"}],"next":"n"}`:     "",
		`{"nodes":[{"id":"x"}]} {"nodes":[{"rtt":2}],"next":null}`: "",
		`{"nodes":[{"id":"x"}],"next":null}`:                       "cmd: .nodes[].rtt: removed",
		`{"nodes":[{"id":"x","rtt":"7"}],"next":null}`:             "cmd: .nodes[].rtt (number): removed",
		`{"nodes":null,"next":null}`:                               "cmd: .nodes (array): removed",
		`{"nodes":[{"id":"x","rtt":7}]}`:                           "cmd: .next: removed",
	} {
		if got := breaks(old, keys(text)); want == "" && len(got) > 0 || want != "" && !slices.Contains(got, want) {
			t.Errorf("%s: breaks = %q, want %q", text, got, want)
		}
	}
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (\S+) (\S+)$`)
	metricSample = regexp.MustCompile(`(?m)^(\w+)\{(.*)\} `)
	metricLabel  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// parseMetrics adds the names, types and label names of a Prometheus text page to s.
func parseMetrics(s surface, page string) {
	for _, m := range metricType.FindAllStringSubmatch(page, -1) {
		s[m[1]] = m[2]
	}
	for _, m := range metricSample.FindAllStringSubmatch(page, -1) {
		for _, label := range metricLabel.FindAllStringSubmatch(m[2], -1) {
			s[m[1]+"{"+label[1]+"}"] = ""
		}
	}
}

func TestParseMetrics(t *testing.T) {
	got := surface{}
	parseMetrics(got, "# HELP up Text.\n# TYPE up gauge\nup{node=\"a\\\",b=\\\"\",region=\"fra\"} 1\n# TYPE sent counter\nsent 2\n")
	if want := (surface{"up": "gauge", "up{node}": "", "up{region}": "", "sent": "counter"}); !maps.Equal(got, want) {
		t.Errorf("surface = %q, want %q", got, want)
	}
}

// TestDocumentedMetrics covers the metrics that have no sample in a healthy cluster.
// Other tests keep the reference page equal to what the code registers.
func TestDocumentedMetrics(t *testing.T) {
	t.Parallel()
	documented := func(b build) surface {
		s := surface{}
		for _, row := range tableRows(readFile(t, b.source, "docs", "reference", "metrics.md")) {
			if strings.HasPrefix(row[0], "starling_") {
				s[row[0]] = row[1]
				for label := range strings.SplitSeq(row[2], ", ") {
					if label != "" {
						s[row[0]+"{"+label+"}"] = ""
					}
				}
			}
		}
		return s
	}
	requireKept(t, documented(released(t)), documented(current(t)), 60)
}
