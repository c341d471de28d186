package meshcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

var statusTime = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// healthyFacts describes count nodes in one region. Each node leads one group.
func healthyFacts(count int) facts {
	f := facts{nodes: map[string]*admin.NodeHere{}}
	for i := range count {
		id := fmt.Sprintf("fra-%d", i+1)
		member := admin.MemberInfo{ID: id, Region: "fra", State: stateAlive, Version: "v1"}
		f.overview.Nodes = append(f.overview.Nodes, admin.NodeOverview{MemberInfo: member, Load: &admin.NodeLoad{Sessions: 5}})
		f.overview.Groups = append(f.overview.Groups, admin.GroupOverview{ID: uint32(i + 1), Region: "fra", Leader: id})
		f.nodes[id] = &admin.NodeHere{CertificateUntil: statusTime.AddDate(0, 0, 8).UnixMilli()}
	}
	return f
}

func TestAlerts(t *testing.T) {
	pendingFor := func(d time.Duration) func(*facts) {
		return func(f *facts) { f.pending = []admin.PendingInfo{{Sends: 1, Since: statusTime.Add(-d).UnixMilli()}} }
	}
	for _, tt := range []struct {
		want   string
		change func(*facts)
	}{
		{"", func(*facts) {}},
		{"", func(f *facts) { f.overview.Nodes[0].State = stateLeft }},
		{"", pendingFor(time.Minute)},
		{"messages_pending", pendingFor(time.Hour)},
		{"no_leader", func(f *facts) { f.overview.Groups[1].Leader = "" }},
		{"node_down", func(f *facts) { f.overview.Nodes[0].State = "failed" }},
		{"node_down", func(f *facts) { f.overview.Nodes[0].Load = nil }},
		{"node_draining", func(f *facts) { f.overview.Nodes[0].State = stateDraining }},
		{"replica_missing", func(f *facts) { f.overview.Groups[0].Missing = []string{"fra-2"} }},
		{"under_replicated", func(f *facts) { f.weak = []uint32{1, 2} }},
		{"replica_recovering", func(f *facts) { f.nodes["fra-1"].Doubts = []admin.DoubtInfo{{Group: 1}} }},
		{"certificate_expiring", func(f *facts) { f.nodes["fra-1"].CertificateUntil = statusTime.AddDate(0, 0, 6).UnixMilli() }},
		{"mixed_versions", func(f *facts) { f.overview.Nodes[2].Version = "v2" }},
		{"incomplete", func(f *facts) { f.overview.Cut = true }},
		{"incomplete", func(f *facts) { f.failure = errors.New("timeout") }},
	} {
		f := healthyFacts(3)
		tt.change(&f)
		var codes []string
		for _, alert := range alerts(f, statusTime) {
			codes = append(codes, alert.Code)
		}
		if !slices.Equal(codes, strings.Fields(tt.want)) {
			t.Errorf("alerts = %q, want %q", codes, tt.want)
		}
	}
}

func TestStatusOfLargeClusterFitsOnScreen(t *testing.T) {
	f := healthyFacts(100)
	for i := 90; i < 100; i++ {
		f.overview.Nodes[i].State, f.overview.Groups[i].Leader = "failed", ""
	}
	s := summarize(f, statusTime)
	if want := []RegionStatus{{Region: "fra", Nodes: 100, Alive: 90, Groups: 100, Leaders: 90}}; !slices.Equal(s.Regions, want) {
		t.Errorf("regions = %+v, want %+v", s.Regions, want)
	}
	var out strings.Builder
	if err := (&app{&cli.App{Stdout: &out}}).printStatus(s); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"90 of 100 alive", "90 of 100 with a leader", "\nfra-100 ", "and 88 more", "no leader in 10 groups (91, ", "and 3 more"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("output lacks %q:\n%s", want, &out)
		}
	}
	if lines := strings.Count(out.String(), "\n"); lines > 30 {
		t.Errorf("output has %d lines:\n%s", lines, &out)
	}
}
