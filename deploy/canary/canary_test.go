package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	at := func(region, others float64) []objective {
		return []objective{{"acks", 0, 0}, {"sends", region, others}}
	}
	for name, x := range map[string]struct {
		seen   look
		over   bool
		enough bool
		why    string
	}{
		"well, but not for long":         {look{Nodes: 2, Sends: 5000, Objectives: at(0, 0)}, false, false, ""},
		"well for a window":              {look{Nodes: 2, Sends: 5000, Objectives: at(1, 1)}, true, true, ""},
		"a little too much, so far":      {look{Nodes: 2, Sends: 5000, Objectives: at(3, 0)}, false, false, ""},
		"a little too much, in a window": {look{Nodes: 2, Sends: 5000, Objectives: at(3, 0)}, true, true, "sends SLO"},
		"far too much":                   {look{Nodes: 2, Sends: 5000, Objectives: at(50, 0)}, false, true, "sends SLO"},
		"far too much elsewhere":         {look{Nodes: 2, Sends: 5000, Objectives: at(0, 50)}, false, true, "sends SLO"},
		"one bad send of few":            {look{Nodes: 2, Sends: 5, Objectives: at(50, 0)}, true, false, "5 messages"},
		"nobody is let in":               {look{Nodes: 2, Objectives: []objective{{"sends", 0, 0}, {"sessions", 100, 0}}}, false, true, "sessions SLO"},
		"one of few is not let in":       {look{Nodes: 2, Objectives: []objective{{"sends", 0, 0}, {"sessions", 2, 0}}}, false, false, "0 messages"},
		"a node is away":                 {look{Nodes: 1, Sends: 5, Objectives: at(0, 0)}, false, true, "1 nodes are up"},
		"a node died":                    {look{Nodes: 2, Crashes: 1, Objectives: at(0, 0)}, false, true, "nodes crashed"},
	} {
		enough, err := x.seen.judge(2, 1000, x.over)
		if enough != x.enough || (err == nil) != (x.why == "") || err != nil && !strings.Contains(err.Error(), x.why) {
			t.Errorf("%s: enough %v, %v", name, enough, err)
		}
	}
}

// Each objective that Prometheus is given can be asked of some nodes, over any time.
func TestObjectivesOfSomeNodes(t *testing.T) {
	rules, err := os.ReadFile("../observability/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?s)record: starling:slo_(?:bad|allowed):rate5m.*?expr: \|\n(.*?)\n      - `).FindAllSubmatch(rules, -1)
	if len(found) != 8 {
		t.Errorf("%d expressions, not those of four objectives", len(found))
	}
	for _, m := range found {
		is, err := of(string(m[1]), `instance=~"a|b"`, "[60s]")
		if err != nil || strings.Count(is, `{instance=~"a|b",`) != strings.Count(string(m[1]), "rate(") || strings.Count(is, "[60s]") != strings.Count(is, "rate(") {
			t.Errorf("%v: %s", err, is)
		}
	}
	if _, err := of(`rate(a{b="}"}[5m])`, `instance=~"a"`, "[60s]"); err == nil {
		t.Error("what is not understood is asked of all nodes")
	}
}
