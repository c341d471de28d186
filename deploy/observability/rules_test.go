package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"
)

// rule is an alert, or what is recorded.
type rule struct {
	Alert, Record, Expr string
	Labels, Annotations map[string]string
}

func readRules(t *testing.T) (rules []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal([]byte(read(t, "rules.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	return rules
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each alert says how urgent it is, has a test, and a page that says what to do; no page is left over.
func TestEachAlertHasAPage(t *testing.T) {
	const pages = "https://github.com/starling-im/starling/blob/main/deploy/observability/"
	left, _ := filepath.Glob("runbooks/*.md")
	tests := read(t, "rules_test.yaml")
	for _, r := range readRules(t) {
		if r.Alert == "" {
			continue
		}
		page := "runbooks/" + r.Alert + ".md"
		if r.Annotations["runbook_url"] != pages+page || !strings.HasPrefix(read(t, page), "# "+r.Alert+"\n") {
			t.Errorf("%s has the page %s", r.Alert, r.Annotations["runbook_url"])
		}
		left = slices.DeleteFunc(left, func(p string) bool { return p == page })
		if !slices.Contains([]string{"page", "ticket"}, r.Labels["severity"]) || r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
			t.Errorf("%s lacks a severity, a summary or a description", r.Alert)
		}
		if !strings.Contains(tests, `alertname="`+r.Alert+`"`) {
			t.Errorf("rules_test.yaml does not expect %s", r.Alert)
		}
	}
	if len(left) > 0 {
		t.Errorf("no alert has %q", left)
	}
}

// The dashboards are those that the tables make.
func TestDashboardsAreCurrent(t *testing.T) {
	for _, b := range boards {
		text, err := b.json()
		if err != nil || string(text) != read(t, b.file()) {
			t.Errorf("%s is not what go run . makes: %v", b.file(), err)
		}
	}
}

// queries returns all that rules and dashboards ask Prometheus for, as it gets them.
func queries(t *testing.T) (all []string) {
	for _, r := range readRules(t) {
		all = append(all, r.Expr)
	}
	variables := strings.NewReplacer("$__rate_interval", "5m", "$job", "starling", "$instance", "a")
	for _, b := range boards {
		for _, r := range b.rows {
			for _, p := range r.panels {
				for _, q := range p.queries {
					all = append(all, variables.Replace(q.expr))
				}
			}
		}
	}
	return all
}

// Whatever is asked for is there: of the figures of a live node each query makes something, save for what
// it then compares, and no query groups by a label that is not there.
func TestQueriesFindWhatTheyAskFor(t *testing.T) {
	node := startMesh(t).scrape(t)
	prometheus := node.stored(t)
	recorded := map[string]bool{"ALERTS": true}
	for _, r := range readRules(t) {
		recorded[r.Record] = true
	}
	parts := 0
	for _, q := range queries(t) {
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(q)
		if err != nil {
			t.Errorf("%s: %v", q, err)
			continue
		}
		for _, part := range compared(expr) {
			if selects(part, recorded) { // see rules_test.yaml
				continue
			}
			parts++
			if !prometheus.finds(t, part.String()) {
				t.Errorf("nothing comes of %s", part)
			}
		}
		parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
			if sum, ok := n.(*parser.AggregateExpr); ok && node.lacks(sum) != "" {
				t.Errorf("nothing in %s has the label %s", sum, node.lacks(sum))
			}
			return nil
		})
	}
	t.Logf("%d parts of queries find something", parts)
}

// compared returns what an expression compares or puts together, which has to be there also where nothing
// is wrong.
func compared(e parser.Expr) []parser.Expr {
	if e.Type() == parser.ValueTypeScalar {
		return nil
	}
	switch e := e.(type) {
	case *parser.ParenExpr:
		return compared(e.Expr)
	case *parser.Call:
		if e.Func.Name == "absent" {
			return compared(e.Args[0])
		}
	case *parser.BinaryExpr:
		if e.Op.IsComparisonOperator() || e.Op.IsSetOperator() {
			return append(compared(e.LHS), compared(e.RHS)...)
		}
	}
	return []parser.Expr{e}
}

// selects reports whether an expression is of series with one of these names.
func selects(e parser.Expr, names map[string]bool) (is bool) {
	parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
		selector, ok := n.(*parser.VectorSelector)
		is = is || ok && names[selector.Name]
		return nil
	})
	return is
}

// What the pages tell to look at is run on a mesh that is well; what they tell to do is there.
func TestCommandsOfPages(t *testing.T) {
	m := startMesh(t)
	here := strings.NewReplacer("ADDR", m.Nodes[0].QUIC, "APP", "demo", "ROOM", "lobby", "REGION", "sin", "GROUP", "1", "NODE NODE", "fra-1 iad-1", "NODE", "iad-1", "FOLDER", filepath.Join(m.data, "fra-1"), "ARCHIVE", m.archive)
	commands := regexp.MustCompile("(?m)^edge-node (.*)$|`edge-node ([a-z -]+)`")
	pages, _ := filepath.Glob("runbooks/*.md")
	for _, page := range pages {
		look, do, ok := strings.Cut(read(t, page), "\n## Mitigation\n")
		if !ok || !strings.Contains(look, "\n## Diagnosis\n") {
			t.Errorf("%s lacks the section Diagnosis or Mitigation", page)
		}
		for _, c := range commands.FindAllStringSubmatch(look, -1) {
			if strings.HasPrefix(c[1], "monitor ") { // it has no end
				do += c[0]
				continue
			}
			m.run(t, strings.Fields(here.Replace(c[1]))...)
		}
		for _, c := range commands.FindAllStringSubmatch(do, -1) {
			words := regexp.MustCompile(`^[a-z -]*[a-z]\b`).FindString(c[1] + c[2])
			words, _, _ = strings.Cut(words, " --")
			if help := string(m.run(t, append(strings.Fields(words), "--help")...)); !strings.Contains(help, "\n  edge-node "+words+" ") {
				t.Errorf("%s: there is no edge-node %s", page, words)
			}
		}
	}
}
