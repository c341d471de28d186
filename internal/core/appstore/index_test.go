package appstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/wire"
)

func TestGarbageIsWhatNoEntryNeeds(t *testing.T) {
	var ix index
	for _, step := range []struct {
		name    string
		entry   *entry
		seq     uint64
		garbage []seqRange
	}{
		{"b", &entry{Chunks: seqRange{2, 4}}, 5, nil},
		{"a", &entry{Chunks: seqRange{8, 1500}}, 1503, []seqRange{{5, 7}, {1501, 1502}}},
		{"b", &entry{}, 1505, []seqRange{{2, 4}, {1503, 1504}}},
		{"a", nil, 1506, []seqRange{{8, 1007}, {1008, 1500}, {1505, 1505}}},
	} {
		if step.entry != nil {
			step.entry.Name = step.name
		}
		next := ix.next(step.name, step.entry)
		content, err := next.encode("shop")
		if err == nil {
			ix, err = decodeIndex(content, step.seq)
		}
		if got := ix.garbage(); err != nil || !slices.Equal(got, step.garbage) {
			t.Errorf("index at %d: garbage is %v (%v), want %v", step.seq, got, err, step.garbage)
		}
	}
	if len(ix.Entries) != 1 || ix.Entries[0].Name != "b" || ix.Entries[0].Revision != 3 {
		t.Errorf("entries: %+v", ix.Entries)
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		values, size, nameBytes int
		want                    string
	}{
		{MaxValues, MaxAppBytes / MaxValues, 48, ""},
		{MaxValues + 1, 1, 8, wire.CodeTooMany},
		{MaxAppBytes/MaxValueBytes + 1, MaxValueBytes, 8, wire.CodeTooMany},
		{MaxValues, 1, MaxNameBytes, wire.CodeTooMany},
	} {
		var ix index
		for i := range c.values {
			name := fmt.Sprintf("%0*d", c.nameBytes, i)
			ix = ix.next(name, &entry{Info{name, c.size, hashOf(nil), 0}, strings.Repeat("A", uploadIDLength), seqRange{1e9, 1e9}})
		}
		if _, err := ix.encode("shop"); wire.Code(err) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestNewerIndexIsRefused(t *testing.T) {
	if _, err := decodeIndex(`{"v":2,"entries":{}}`, 2); wire.Code(err) != wire.CodeNewerFormat {
		t.Errorf("got %v", err)
	}
}
