package usage

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

func TestStoredCountersKeepTheirFormat(t *testing.T) {
	k := peerop.UsageKey{Day: "2026-01-02", App: "shop", Node: "fra-1"}
	var d days
	d.add(k, peerop.UsageCounters{peerop.UsageMessages: 2, peerop.UsagePeak: 9})
	d.add(k, peerop.UsageCounters{peerop.UsageMessages: 3, peerop.UsagePeak: 4})
	notes := d.unsaved()
	if len(notes) != 1 || string(notes[0].Key) != "u2026-01-02\x00shop\x00fra-1" || string(notes[0].Value) != "[5,0,0,0,0,0,9]" {
		t.Fatalf("stored %q", notes)
	}
	var loaded days
	loaded.load(notes[0])
	loaded.load(consensus.Note{Key: []byte("ufuture"), Value: []byte("{}")})
	if len(loaded.records) != 1 || loaded.records[k].counters != d.records[k].counters {
		t.Errorf("loaded %v", loaded.records)
	}
	loaded.merge(k, peerop.UsageCounters{peerop.UsageMessages: 4})
	if again := loaded.unsaved(); again != nil {
		t.Errorf("an older replica changed the counters: %q", again)
	}
	if gone := loaded.drop(func(of peerop.UsageKey) bool { return of.Day < k.Day }); gone != nil {
		t.Errorf("the first retained day expired: %q", gone)
	}
	if gone := loaded.drop(func(of peerop.UsageKey) bool { return of.Day < "2026-01-03" }); len(gone) != 1 || gone[0].Value != nil || len(loaded.records) != 0 {
		t.Errorf("expiry returned %q and left %v", gone, loaded.records)
	}
}

func TestHoldersFollowTheNodeInTheRing(t *testing.T) {
	alive := []string{"a", "b", "d", "e"}
	for node, want := range map[string]string{"a": "a b d", "e": "e a b", "c": "d e a", "z": "a b d"} {
		if got := strings.Join(holders(node, alive), " "); got != want {
			t.Errorf("holders(%q) = %q, want %q", node, got, want)
		}
	}
}

func recordsOf(counters map[peerop.UsageKey]peerop.UsageCounters) usageRecords {
	records := usageRecords{}
	for k, c := range counters {
		records[k] = peerop.UsageRecord{UsageKey: k, Counters: c}
	}
	return records
}

func TestSumsAddCountersAndTakeTheHighestPeak(t *testing.T) {
	got := sumByApp(recordsOf(map[peerop.UsageKey]peerop.UsageCounters{
		{Day: "2026-01-01", App: "a", Node: "x"}: {peerop.UsageMessages: 100},
		{Day: "2026-01-01", App: "b", Node: "x"}: {peerop.UsageMessages: 1, peerop.UsagePeak: 7, peerop.UsageConnectedMs: 1_800_000},
		{Day: "2026-01-02", App: "b", Node: "y"}: {peerop.UsageMessages: 2, peerop.UsagePeak: 5},
		{Day: "2026-01-03", App: "b", Node: "y"}: {peerop.UsageMessages: 100},
		{Day: storedDay, App: "b", Node: "x"}:    {10, 20, 30},
	}), admin.UsageArgs{Since: "2026-01-01", Until: "2026-01-02", After: "a"})
	want := admin.UsageInfo{App: "b", Since: "2026-01-01", Messages: 3, PeakConnections: 7, ConnectionHours: 0.5, StoredEvents: 10, StoredBytes: 20, FileBytes: 30}
	if len(got) != 1 || *got["b"] != want {
		t.Errorf("got %+v of %d sums, want %+v", got["b"], len(got), want)
	}
}

func TestFirstDayIsTheEarliestWithCounters(t *testing.T) {
	got := sumByApp(recordsOf(map[peerop.UsageKey]peerop.UsageCounters{
		{Day: "2026-02-03", App: "new", Node: "x"}: {peerop.UsageStoring: 1},
		{Day: "2026-02-02", App: "new", Node: "y"}: {peerop.UsageMessages: 1},
		{Day: "2026-01-20", App: "old", Node: "x"}: {peerop.UsageMessages: 1},
		{Day: storedDay, App: "old", Node: "y"}:    {storedUsedEarlier: 1},
	}), admin.UsageArgs{Since: "2026-01-01", Until: "2026-01-31"})
	if got["new"].FirstDay != "2026-02-02" || got["old"].FirstDay != "" {
		t.Errorf("got %+v and %+v", got["new"], got["old"])
	}
}

func TestQuotaShares(t *testing.T) {
	for _, c := range []struct{ own, total, want float64 }{{10, 40, 40}, {150, 200, 75}, {0, 200, 5}} {
		if got := rateShare(100, c.own, c.total, 2); got != c.want {
			t.Errorf("rateShare(100, %v, %v, 2) = %v, want %v", c.own, c.total, got, c.want)
		}
	}
	if got := connectionShare(100, peerop.Demand{Refused: 8}, peerop.Demand{Open: 80, Refused: 8}, 2); got != 18 {
		t.Errorf("the node that refuses connections gets %d of 20, want 18", got)
	}
	if got := connectionShare(100, peerop.Demand{}, peerop.Demand{Open: 101}, 2); got != 0 {
		t.Errorf("a node gets %d connections over the quota", got)
	}
}

func TestDemandReportsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q quotaState
		q.aggregate("a", map[string]peerop.Demand{"shop": {Open: 3}, "other": {Open: 1}})
		own := map[string]peerop.Demand{"shop": {Open: 4}}
		if total := q.aggregate("b", own); len(total) != 1 || total["shop"].Open != 7 {
			t.Errorf("total = %v, want 7 connections of shop", total)
		}
		time.Sleep(reportLifetime + time.Millisecond)
		if total := q.aggregate("b", own); total["shop"].Open != 4 {
			t.Errorf("total = %v, want only the fresh report", total)
		}
	})
}

func TestEgressDebtBlocksSendsUntilRepaid(t *testing.T) {
	var q quotaState
	for i, step := range []struct {
		egress  float64
		blocked bool
	}{{100, false}, {300, true}, {0, true}, {0, false}, {0, false}, {101, true}} {
		err := q.blockSends("shop", directory.Quota{Egress: 100}, peerop.Demand{Egress: step.egress}, time.Second)
		if (err != nil) != step.blocked {
			t.Errorf("second %d: got %v, want blocked = %v", i, err, step.blocked)
		}
	}
	if err := q.blockSends("shop", directory.Quota{Stored: 5}, peerop.Demand{Egress: 1e9, Stored: 5}, time.Second); err == nil || err.Code != wire.CodeTooMany {
		t.Errorf("a full app without an egress quota: got %v, want too_many", err)
	}
}
