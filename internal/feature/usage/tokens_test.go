package usage

import (
	"maps"
	"testing"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
)

func TestTokensExtendAnOlderRecord(t *testing.T) {
	k := peerop.UsageKey{Day: "2026-01-02", App: "shop", Node: "fra-1"}
	var d days
	d.load(consensus.Note{Key: noteKey(k), Value: []byte("[5,0,0,0,0,0,9]")})
	for range 2 {
		d.add(k, peerop.UsageCounters{peerop.UsageInputTokens: 10, peerop.UsageOutputTokens: 3})
	}
	if notes := d.unsaved(); len(notes) != 1 || string(notes[0].Value) != "[5,0,0,0,0,0,9,20,6,0,0,0,0,0,0]" {
		t.Errorf("stored %q", notes)
	}
}

func TestTokenReportsCountEachNodeOnceAndOnlyToday(t *testing.T) {
	report := func(day string, byNode map[string]uint64) map[string]peerop.Demand {
		return map[string]peerop.Demand{"shop": {Daily: map[string]peerop.DailyUse{"tokens": {Day: day, ByNode: byNode}}}}
	}
	var q quotaState
	q.aggregate("late", report("2026-01-01", map[string]uint64{"late": 1000}))
	q.aggregate("a", report("2026-01-02", map[string]uint64{"a": 50, "b": 1, "offline": 7}))
	total := q.aggregate("b", report("2026-01-02", map[string]uint64{"a": 40, "b": 2}))
	if got, want := total["shop"].Daily["tokens"].ByNode, (map[string]uint64{"a": 50, "b": 2, "offline": 7}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
