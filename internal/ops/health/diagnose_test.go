package health

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

// healthy returns the nodes a, b, c and so on. Groups 0 and 1 are on the first three, and a leads them.
func healthy(nodes int) *snapshot {
	voters := []string{"a", "b", "c"}
	groups := []group{{0, "node", voters, nil, "fra"}, {1, "node", voters, nil, "fra"}}
	c := &snapshot{self: "a", now: time.Unix(1e9, 0), apps: []app{{name: "shop"}}, groups: groups}
	for i := range nodes {
		n := &node{MemberInfo: admin.MemberInfo{ID: string(rune('a' + i)), Region: "fra", State: "alive", Version: "1"}, report: &peerop.HealthReport{
			Clock: c.now, Disk: peerop.DiskHealth{Free: 50 << 30, Size: 100 << 30, Sync: 2 * time.Millisecond}, Settings: map[string]string{ShiftSetting: "true"},
		}}
		for peer := range nodes {
			if peer != i {
				n.report.Links = append(n.report.Links, peerop.LinkHealth{Peer: string(rune('a' + peer)), Path: "udp", PathFor: time.Hour, RTT: time.Millisecond, UsualRTT: time.Millisecond})
			}
		}
		if i < len(voters) {
			n.report.Replicas = []peerop.ReplicaHealth{{Group: 0, Leads: i == 0, Voters: voters}, {Group: 1, Leads: i == 0, Voters: voters}}
		}
		c.nodes = append(c.nodes, n)
	}
	return c
}

func (c *snapshot) unlink(a, b string) {
	for from, to := range map[string]string{a: b, b: a} {
		if r := c.node(from).report; r != nil {
			r.Links = slices.DeleteFunc(r.Links, func(l peerop.LinkHealth) bool { return l.Peer == to })
		}
	}
}

func (c *snapshot) kill(ids ...string) {
	for _, id := range ids {
		c.node(id).report = nil
		for _, n := range c.nodes {
			c.unlink(id, n.ID)
		}
	}
}

// links changes both ends of a node's links; with "", of all links.
func (c *snapshot) links(id string, change func(*peerop.LinkHealth)) {
	for _, n := range c.reporting() {
		for i, l := range n.report.Links {
			if id == "" || n.ID == id || l.Peer == id {
				change(&n.report.Links[i])
			}
		}
	}
}

func (c *snapshot) each(change func(n *node)) {
	for _, n := range c.reporting() {
		change(n)
	}
}

// addSite makes the node e a site with group 2.
func (c *snapshot) addSite() *node {
	e := c.node("e")
	e.Region, e.Site = "plant", true
	c.groups = append(c.groups, group{2, "node", []string{"e"}, []string{"a"}, "plant"})
	c.sites = []admin.SiteInfo{{Name: "plant", Apps: []string{"works"}, Nodes: []admin.MemberInfo{e.MemberInfo}, Link: "udp", Groups: []uint32{2}}}
	return e
}

func overTCP(l *peerop.LinkHealth) { l.Path = "tcp" }
func losing(l *peerop.LinkHealth)  { l.Sent, l.Lost = 500, 50 }

func certificate(c *snapshot, kind string, age, left time.Duration) []peerop.CertificateHealth {
	return []peerop.CertificateHealth{{Kind: kind, NotBefore: c.now.Add(-age), NotAfter: c.now.Add(left)}}
}

// diagnoses change a healthy cluster of five nodes. The wanted findings are separated by "; ".
var diagnoses = []struct {
	name, want string
	change     func(c *snapshot)
}{
	{"a large disk with little left", "", func(c *snapshot) { c.nodes[0].report.Disk = peerop.DiskHealth{Free: 50 << 30, Size: 1 << 40} }},
	{"a small, empty disk", "", func(c *snapshot) { c.nodes[0].report.Disk = peerop.DiskHealth{Free: 60 << 20, Size: 64 << 20} }},
	{"a busy machine", "", func(c *snapshot) {
		c.each(func(n *node) { n.report.Disk.Sync = 60 * time.Millisecond })
		c.links("", func(l *peerop.LinkHealth) { l.RTT = 200 * time.Millisecond })
		c.nodes[1].offset, c.nodes[1].uncertainty = 1500*time.Millisecond, 1500*time.Millisecond
	}},
	{"a proxy", "", func(c *snapshot) { c.links("e", overTCP); c.node("e").report.Proxied = true }},
	{"a new link over TCP", "", func(c *snapshot) {
		c.links("e", func(l *peerop.LinkHealth) { l.Path, l.PathFor = "tcp", 20*time.Second })
	}},
	{"an outbound node", "info udp_blocked: node e", func(c *snapshot) { c.links("e", overTCP); c.node("e").Reachability = "outbound" }},
	{"hook networks by region", "", func(c *snapshot) {
		c.node("e").Region = "iad"
		c.each(func(n *node) { n.report.Settings["hook_networks"] = n.Region })
	}},
	{"an election", "", func(c *snapshot) {
		c.each(func(n *node) { n.report.Replicas = []peerop.ReplicaHealth{{Group: 1, LeaderlessFor: 5 * time.Second}} })
	}},
	{"failed elections", "critical link_lossy: node b; critical no_leader: group 1", func(c *snapshot) {
		c.each(func(n *node) { n.report.Replicas = []peerop.ReplicaHealth{{Group: 1, LeaderlessFor: time.Minute}} })
		c.links("b", losing)
	}},
	{"a detour", "warning link_detoured: link a - c", func(c *snapshot) { c.node("a").link("c").Path = "through b" }},
	{"a flapping path", "warning link_flapping: link a - c", func(c *snapshot) { c.node("c").link("a").Outages = 3 }},
	{"two outages", "", func(c *snapshot) { c.node("c").link("a").Outages = 2 }},
	{"a long link that loses 2%, of which QUIC counts a part", "warning link_lossy: link a - c", func(c *snapshot) {
		l := c.node("c").link("a")
		l.Sent, l.Lost, l.UsualRTT = 2000, 30, 280*time.Millisecond
	}},
	{"one lossy link", "warning link_lossy: link a - c", func(c *snapshot) { losing(c.node("c").link("a")) }},
	{"a node with one busy link", "warning link_lossy: node c", func(c *snapshot) {
		c.links("c", func(l *peerop.LinkHealth) { l.Sent, l.Lost = 2000, 4 })
		losing(c.node("c").link("a"))
	}},
	{"the usual loss of long or saturated links", "", func(c *snapshot) {
		c.links("c", func(l *peerop.LinkHealth) { l.Sent, l.Lost, l.UsualRTT = 2000, 20, 90*time.Millisecond })
		c.links("d", func(l *peerop.LinkHealth) { l.Sent, l.Lost = 500_000, 5000 })
	}},
	{"an older node", "info mixed_versions: cluster", func(c *snapshot) { c.node("b").report, c.node("b").older = nil, true }},
	{"a partition", "warning link_down: links a - b, a - c", func(c *snapshot) {
		c.unlink("a", "b")
		c.unlink("a", "c")
		c.node("b").report, c.node("c").report = nil, nil
	}},
	{"an outage hides its consequences", "critical node_down: nodes b, c; critical no_quorum: groups 0, 1", func(c *snapshot) {
		c.kill("b", "c")
		r := c.node("a").report
		r.PendingFor, r.Anomalies = time.Hour, []peerop.Anomaly{{Region: "fra", Series: "messages", Low: 50, High: 90}}
	}},
	{"a restored disk and a dead node", "critical node_down: node b; critical replica_recovering: node c; critical no_quorum: group 1", func(c *snapshot) {
		c.kill("b")
		c.node("c").report.Replicas[1].Recovering = true
	}},
	{"a replica that stays behind", "warning replica_not_gaining: node c", func(c *snapshot) {
		c.node("a").report.Replicas[1].NotGaining = map[string]time.Duration{"c": time.Hour}
	}},
	{"an index that is being built", "info index_building: node b", func(c *snapshot) { c.node("b").report.Unindexed = largeIndexBacklog }},
	{"a new learner", "", func(c *snapshot) { c.node("d").report.Replicas = []peerop.ReplicaHealth{{Group: 1, Recovering: true}} }},
	{"old pending sends, little memory", "warning memory_low: node a; warning sends_pending: node a", func(c *snapshot) {
		c.node("a").report.PendingFor, c.node("a").report.LowMemory = time.Hour, true
	}},
	{"too few voters", "warning under_replicated: group 1", func(c *snapshot) {
		c.node("a").report.Replicas[1] = peerop.ReplicaHealth{Group: 1, Leads: true, Voters: []string{"a"}, UnderReplicated: "too few regions"}
	}},
	{"a site with its own settings, keys and clock", "info clock_skew: node e", func(c *snapshot) {
		e := c.addSite()
		e.report.Settings["files"], e.offset, c.nodes[0].report.Settings["files"] = "", 5*time.Second, "s3://bucket"
		for _, n := range c.nodes[:4] {
			n.report.ContentKeys = map[string][]string{"shop": {"k1"}}
		}
	}},
	{"a site whose link has not timed out yet", "warning site_offline: site plant", func(c *snapshot) { c.addSite().report = nil }},
	{"a site after a day offline", "info site_offline: site plant", func(c *snapshot) {
		c.addSite().report = nil
		c.sites[0].LastContact = c.now.Add(-24 * time.Hour).UnixMilli()
	}},
	{"a site after a long outage", "warning site_offline: site plant", func(c *snapshot) {
		c.addSite().report = nil
		c.sites[0].LastContact = c.now.Add(-normalOutage).UnixMilli()
	}},
	{"an offline site and a dead node", "warning node_down: node b; warning site_offline: site plant", func(c *snapshot) {
		c.addSite()
		c.kill("b", "e")
		r := c.node("a").report
		r.PendingSends, r.PendingFor, c.sites[0].QueuedForSite = 7, time.Hour, &r.PendingSends
	}},
	{"a site near the end of its offline time", "critical site_offline: site plant", func(c *snapshot) {
		c.addSite().report = nil
		c.sites[0].OfflineUntil = c.now.Add(time.Hour).UnixMilli()
	}},
	{"a single zone", "info zone_risk: zone z of fra", func(c *snapshot) { c.each(func(n *node) { n.Zone = "z" }) }},
	{"a short-lived certificate with a signer", "", func(c *snapshot) {
		c.node("a").report.Signs, c.node("b").report.Certificates = []string{"fra"}, certificate(c, "node", 15*time.Hour, 9*time.Hour)
	}},
	{"an overdue renewal", "critical certificate_expiring: node b", func(c *snapshot) {
		c.node("a").report.Signs, c.node("b").report.Certificates = []string{"fra"}, certificate(c, "node", 20*time.Hour, 4*time.Hour)
	}},
	{"a wrong clock does not age certificates", "critical clock_skew: node a", func(c *snapshot) {
		c.each(func(n *node) { n.offset, n.report.Certificates = -90*day, certificate(c, "web", day, 60*day) })
		c.now, c.node("a").offset = c.now.Add(90*day), 0
	}},
	{"an unconfirmed time", "critical clock_unconfirmed: node a", func(c *snapshot) { c.node("a").report.UnconfirmedTime = c.now.Add(-8 * day) }},
	{"no key anywhere", "critical content_key_missing: app shop", func(c *snapshot) { c.apps[0].sealed = true }},
	{"the key of a stolen site", "critical key_stolen: app shop", func(c *snapshot) { c.apps[0].stolenKeys = []string{"shop-1"} }},
	{"no web certificate", "warning web_certificate_missing: node b", func(c *snapshot) { c.nodes[1].report.Web.Uncovered = []string{"chat.test"} }},
	{"the address of another region", "warning public_address_ambiguous: node a", func(c *snapshot) { c.ambiguous = map[string]string{"a": "x:443"} }},
	{"only the shared name", "info public_address_missing: node a", func(c *snapshot) { c.nodes[0].report.Web.OnlySharedName = "chat.test" }},
	{"calls behind a proxy", "warning call_address_missing: node a", func(c *snapshot) {
		c.apps[0].relaysCalls, c.nodes[0].report.NoCallAddress = true, true
	}},
	{"a rehearsal", "warning rehearsal: cluster", func(c *snapshot) { c.rehearsal = true }},
	{"an interrupted restore", "warning restore_unfinished: app shop", func(c *snapshot) { c.apps[0].restoring = "20260131T120000.000Z" }},
	{"an erasure that waits", "warning erasure_unfinished: app shop", func(c *snapshot) {
		c.nodes[0].report.Erasures = []peerop.UnfinishedErasures{{App: "shop", Users: 1, CutOff: []uint32{2}}}
	}},
	{"a tool of an earlier release", "warning tool_unsigned: app shop", func(c *snapshot) {
		c.unsignedBots = []unsignedBot{{app: "shop", name: "clerk", tools: []string{"refund"}}}
	}},
	{"a disabled webhook", "warning webhook_failing: app shop", func(c *snapshot) { c.apps[0].disabledHooks = []string{"crm"} }},
	{"a hook of an earlier release", "warning presend_bypassed: app shop; warning presend_timeout_short: app shop",
		func(c *snapshot) {
			c.apps[0].checks = []sendCheck{{withinMs: 500, bypasses: []directory.Site{{Name: "plant"}}}}
		}},
	{"anomalies", "info load_anomaly: region fra; info node_anomaly: node b", func(c *snapshot) {
		c.each(func(n *node) {
			n.report.Anomalies = []peerop.Anomaly{{Region: "fra", Series: "sessions", Value: 900, High: 300}}
		})
		c.node("b").report.Anomalies = []peerop.Anomaly{{Series: signalCPU, Value: 3, High: 1}}
	}},
}

func TestDiagnose(t *testing.T) {
	for _, d := range diagnoses {
		c := healthy(5)
		d.change(c)
		var got []string
		for _, f := range diagnose(c) {
			got = append(got, fmt.Sprintf("%s %s: %s", f.Severity, f.Code, f.Subject))
			if f.Summary == "" || f.Cause == "" || len(f.Evidence) == 0 || !strings.HasPrefix(f.Command, "edge-node ") || f.Runbook == "" {
				t.Errorf("%s: incomplete: %+v", d.name, f)
			}
		}
		if strings.Join(got, "; ") != d.want {
			t.Errorf("%s: got %q, want %q", d.name, got, d.want)
		}
	}
}

func TestLostRegionIsOneFinding(t *testing.T) {
	c := healthy(20)
	for _, n := range c.nodes[10:] {
		n.Region = "iad"
		c.kill(n.ID)
	}
	if f := diagnose(c); len(f) != 1 || !strings.Contains(f[0].Cause, "region iad") || len(f[0].Evidence) != maxEvidence {
		t.Errorf("got %+v", f)
	}
}

func TestQuietRegionsHaveNoAnomalies(t *testing.T) {
	for a, want := range map[peerop.Anomaly]bool{
		{Series: "sessions", Value: 30, High: 2}:             false,
		{Series: "sessions", Value: 1100, High: 1000}:        false,
		{Series: "disk_bytes", Value: 9e9, High: 1e9}:        false,
		{Series: "sessions", Value: 2000, High: 1000}:        true,
		{Series: "sessions", Value: 0, Low: 200, High: 1000}: true,
	} {
		if notable(a) != want {
			t.Errorf("notable(%+v) = %v", a, !want)
		}
	}
}

func TestFindingsAreDocumented(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Error(err)
		}
		return strings.ToLower(string(text))
	}
	page := read("docs/guide/doctor.md")
	for _, k := range catalog {
		if !strings.Contains(page, "| `"+k.code+"` |") {
			t.Errorf("the guide does not list %s", k.code)
		}
		if anchor, inGuide := strings.CutPrefix(k.runbook, guide); !inGuide {
			read("deploy/observability/runbooks/" + strings.TrimPrefix(k.runbook, runbooks))
		} else if !strings.Contains(page, "# "+strings.ReplaceAll(anchor, "-", " ")+"\n") {
			t.Errorf("the guide has no section %s", anchor)
		}
	}
}

func TestShifter(t *testing.T) {
	slow := func(id string, sync time.Duration) func(*snapshot) {
		return func(c *snapshot) { c.node(id).report.Disk.Sync = sync }
	}
	slowA, slowB := slow("a", 50*time.Millisecond), slow("b", 50*time.Millisecond)
	var s shifter
	now := time.Unix(1e9, 0)
	expect := func(when string, d time.Duration, want string, changes ...func(*snapshot)) {
		t.Helper()
		c := healthy(5)
		for _, change := range changes {
			change(c)
		}
		for range d / shiftInterval {
			now = now.Add(shiftInterval)
			s.step(c, now, releaseAfter)
		}
		if s.avoided.node != want {
			t.Fatalf("%s: it avoids %q, want %q", when, s.avoided.node, want)
		}
	}
	expect("briefly slow", shiftAfter, "", slowA)
	expect("with a dead node", time.Hour, "", slowA, func(c *snapshot) { c.kill("e") })
	expect("with a draining node", time.Hour, "", slowA, func(c *snapshot) { c.node("e").State = "draining" })
	expect("with a node that has not opted in", time.Hour, "", slowA, func(c *snapshot) { clear(c.node("e").report.Settings) })
	expect("with a leaderless group", time.Hour, "", slowA, func(c *snapshot) { c.node("a").report.Replicas[1].Leads = false })
	expect("with two slow nodes", time.Hour, "", slowA, slowB)
	expect("slow", 2*shiftAfter, "a", slowA)
	expect("one at a time", time.Hour, "a", slowA, slowB)
	expect("a little better", time.Hour, "a", slow("a", 15*time.Millisecond))
	expect("briefly healthy", releaseAfter-shiftInterval, "a")
	expect("healthy", shiftInterval, "")
	expect("lossy", 2*shiftAfter, "c", func(c *snapshot) { c.links("c", losing) })
}
