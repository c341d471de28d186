package simcluster

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/wire"
)

// LeadersAndTerms returns the leader of each group, and the sum of their terms.
func (w *World) LeadersAndTerms() (leaders []string, terms uint64) {
	var groups []admin.GroupInfo
	OK(w.T, w.Ask("fra-1", "groups", &groups))
	for _, g := range groups {
		leaders, terms = append(leaders, g.Leader), terms+g.Term
	}
	return leaders, terms
}

// InDoctorWorld runs a test on three nodes in one region, which it must start.
func InDoctorWorld(t *testing.T, test func(w *World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := NewRegion(t, 3)
		w.ReplaceAfter = 0
		defer w.HealAndStop()
		test(w)
	})
}

func (w *World) HealAndStop() {
	for _, disk := range w.Disks {
		disk.Heal()
	}
	w.StopAll()
}

// Diagnose runs the doctor on a node.
func (w *World) Diagnose(at string) (d admin.Diagnosis) {
	w.T.Helper()
	answer, err := w.Nodes[at].Node.Operate(w.T.Context(), admin.Doctor.Name)
	OK(w.T, err)
	OK(w.T, json.Unmarshal(answer, &d))
	return d
}

// Headlines returns "SEVERITY CODE: SUBJECT" for each finding.
func Headlines(d admin.Diagnosis) (lines []string) {
	for _, f := range d.Findings {
		lines = append(lines, f.Severity+" "+f.Code+": "+f.Subject)
	}
	return lines
}

// AwaitFindings waits until the headlines are exactly those wanted. Meanwhile, no other kind of
// finding may appear, unless the wait is for none.
func (w *World) AwaitFindings(at string, limit time.Duration, want ...string) []admin.Finding {
	w.T.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(5 * time.Second) {
		d := w.Diagnose(at)
		if slices.Equal(Headlines(d), want) {
			w.T.Logf("%+v", d.Findings)
			return d.Findings
		}
		unexpected := len(want) > 0 && slices.ContainsFunc(d.Findings, func(f admin.Finding) bool {
			return !strings.Contains(strings.Join(want, "\n"), " "+f.Code+": ")
		})
		if unexpected || time.Now().After(deadline) {
			w.T.Fatalf("%s finds %+v, want %q", at, d.Findings, want)
		}
	}
}

// ExpectText checks that a finding mentions each of parts.
func (w *World) ExpectText(f admin.Finding, parts ...string) {
	w.T.Helper()
	text := strings.Join(append([]string{f.Summary, f.Cause, f.Command}, f.Evidence...), "\n")
	for _, part := range parts {
		if !strings.Contains(text, part) {
			w.T.Errorf("%s does not mention %q:\n%s", f.Code, part, text)
		}
	}
}

// Asked sends a node a query about draining or decommissioning a node.
func (w *World) Asked(of, what string, args ...string) (starling.DrainInfo, error) {
	var i starling.DrainInfo
	b, err := w.Nodes[of].Node.Operate(w.T.Context(), what, args...)
	if err == nil {
		err = json.Unmarshal(b, &i)
	}
	return i, err
}

// Member returns one node's view of another.
func (w *World) Member(at, id string) (is starling.MemberInfo) {
	w.T.Helper()
	b, err := w.Nodes[at].Node.Operate(w.T.Context(), "members")
	OK(w.T, err)
	var all []starling.MemberInfo
	OK(w.T, json.Unmarshal(b, &all))
	for _, m := range all {
		if m.ID == id {
			is = m
		}
	}
	return is
}

// Certify gives the nodes short-lived certificates. The first node signs further ones.
func (w *World) Certify(life time.Duration) {
	w.certLife = life
	folder := filepath.Join(w.Path(w.Peers[0].ID), starling.SignerFolder)
	OK(w.T, os.MkdirAll(folder, 0o700))
	for i := range w.Peers {
		p := &w.Peers[i]
		authority, err := w.Root.ForRegion(p.Region, time.Now())
		OK(w.T, err)
		text, err := authority.KeyPEM()
		OK(w.T, err)
		OK(w.T, os.WriteFile(filepath.Join(folder, p.Region+".crt"), authority.PEM(), 0o600))
		OK(w.T, os.WriteFile(filepath.Join(folder, p.Region+".key"), text, 0o600))
		key, err := identity.NewKey()
		OK(w.T, err)
		chain, err := authority.Sign(identity.Request{Node: p.ID, Region: p.Region, Key: key.Public(), Life: life}, time.Now())
		OK(w.T, err)
		text, err = identity.EncodeKey(key)
		OK(w.T, err)
		w.Write(p.ID+".pem", chain)
		w.Write(p.ID+".key", text)
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		OK(w.T, err)
		p.Key = base64.StdEncoding.EncodeToString(der)
	}
	w.Peers[0].Signer = true
}

// Scrape returns a node's metrics in text format.
func Scrape(n *TestNode) string {
	answer := httptest.NewRecorder()
	n.Metrics().ServeHTTP(answer, httptest.NewRequest("GET", "/metrics", nil))
	return answer.Body.String()
}

// Value returns the value of a metric with its labels, 0 if it is not exported.
func Value(t *testing.T, page, metric string) float64 {
	t.Helper()
	_, rest, ok := strings.Cut(page, "\n"+metric+" ")
	if !ok {
		return 0
	}
	line, _, _ := strings.Cut(rest, "\n")
	v, err := strconv.ParseFloat(line, 64)
	ok = err == nil
	if !ok {
		t.Fatalf("%s: %v", metric, err)
	}
	return v
}

// Gate blocks updates to a node's directory replica while it is shut.
type Gate struct{ shut atomic.Pointer[chan struct{}] }

func (g *Gate) Wait() {
	if c := g.shut.Load(); c != nil {
		<-*c
	}
}

func (g *Gate) Close() {
	c := make(chan struct{})
	g.shut.Store(&c)
}

func (g *Gate) Open() {
	if c := g.shut.Swap(nil); c != nil {
		close(*c)
	}
}

// NewFourRegions returns a cluster with three nodes in one region and one in each of three others.
func NewFourRegions(t *testing.T) *World {
	w := NewWorld(t, "fra", "iad", "sin", "gru")
	w.ReplaceAfter = 20 * time.Second
	for i := range 2 {
		p := starling.Peer{ID: fmt.Sprintf("fra-%d", i+2), Region: "fra", Addr: fmt.Sprintf("10.0.%d.1:7400", i+4)}
		w.Peers = append(w.Peers, p)
		w.Disks[p.ID] = simdisk.New(0)
		w.Issue(p)
	}
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	return w
}

// Ask sends an operator query to a node and retries on transient errors.
func (w *World) Ask(at, what string, to any, args ...string) error {
	for n := w.Nodes[at].Node; n.Directory().Version() == 0; {
		time.Sleep(50 * time.Millisecond) // the node knows no app yet
	}
	var b []byte
	var err error
	for range 100 {
		if b, err = w.Nodes[at].Node.Operate(w.T.Context(), what, args...); err == nil {
			return json.Unmarshal(b, to)
		} else if !wire.AsError(err).Retryable {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

// Add adds one group and returns it.
func (w *World) Add(region string, class ...string) starling.AddedInfo {
	w.T.Helper()
	var added []starling.AddedInfo
	OK(w.T, w.Ask("iad-1", "groups.add", &added, append([]string{region + strings.Join(class, ""), region, "1"}, class...)...))
	return added[0]
}

// Plan waits until a group matches its plan.
func (w *World) Plan(group uint32) starling.GroupPlan {
	w.T.Helper()
	return w.PlanAt("iad-1", group, func(starling.GroupPlan) bool { return true })
}

// PlanAt polls a node until a group matches its plan and satisfies so.
func (w *World) PlanAt(at string, group uint32, so func(starling.GroupPlan) bool) (p starling.GroupPlan) {
	w.T.Helper()
	for range 900 {
		p = starling.GroupPlan{}
		if err := w.Ask(at, "groups.explain", &p, fmt.Sprint(group)); err == nil && p.Next == "" && slices.Equal(Sorted(p.Voters), Sorted(p.WantVoters)) && len(p.Learners) == len(p.WantLearners) && so(p) {
			return p
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.T.Fatalf("group %d: %+v", group, p)
	return p
}

// PutOldRule gives the demo app a rule as release 0.7.0 did, so that older rooms stay where they are.
func (w *World) PutOldRule(pattern, home string, class directory.Class) {
	w.T.Helper()
	rule := directory.Rule{Pattern: pattern, Homes: []string{home}, Class: class}
	w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: rule}})
}

// Allow returns the policy that permits only some regions, which must be sorted.
func Allow(regions ...string) directory.Class { return directory.Class{Allow: regions} }

// Put gives the demo app a rule. It accepts fewer copies, because most regions of tests have one node.
func (w *World) Put(rule ...string) error {
	var rules []starling.RuleInfo
	args := slices.Concat([]string{fmt.Sprint(time.Now().UnixNano()), "demo"}, rule, []string{"fewer-copies"})
	err := w.Ask("iad-1", "apps.rules.put", &rules, args...)
	if i := len(rules) - 2; err == nil && (rules[i].Pattern != rule[0] || rules[i].Survive == "") {
		w.T.Errorf("the rules are %+v", rules)
	}
	return err
}
