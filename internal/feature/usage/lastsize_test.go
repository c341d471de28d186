package usage

import (
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

func TestLastSizesLastUntilMeasured(t *testing.T) {
	type groups = map[uint32]uint64
	type nodes = map[string]uint64
	quota := directory.Quota{Stored: 100, Files: 100}
	state := usersOf(t, quota, new(time.Now())).meter.cfg.Cluster.State()
	// The directory has only group 1 and fra-1.
	total := peerop.Demand{StoredByGroup: groups{1: 60, 2: 30}, Files: 90, FilesByNode: nodes{"fra-1": 60, "gone": 30}}
	for _, step := range []struct {
		name          string
		reported      peerop.Demand
		stored, files uint64
	}{
		{"silent", peerop.Demand{Stored: 5, Files: 5}, 65, 90},
		{"still silent", peerop.Demand{Stored: 7, Files: 70}, 67, 90},
		{"restarted", peerop.Demand{FilesByNode: nodes{"fra-1": 0}, FilesUnknown: true}, 60, 90},
		{"measured", peerop.Demand{StoredByGroup: groups{1: 0}, Files: 9, FilesByNode: nodes{"fra-1": 9}}, 0, 9},
	} {
		total = withLastSizes(state, quota, step.reported, total)
		again := withLastSizes(state, quota, total, total) // as on a node that gets it from the coordinator
		if again.Stored != step.stored || again.Files != step.files {
			t.Errorf("%s: got %+v, want %d events and %d bytes", step.name, again, step.stored, step.files)
		}
	}
}

func TestLastFileSizeAwaitsOnlySilentMembers(t *testing.T) {
	type nodes = map[string]uint64
	quota := directory.Quota{Files: 100}
	state := usersOf(t, quota, new(time.Now())).meter.cfg.Cluster.State()
	for name, c := range map[string]struct {
		last, reported nodes
		want           uint64
	}{
		"silent member":      {last: nodes{"fra-1": 90}, want: 90},
		"it had no files":    {last: nodes{"fra-1": 0}, want: 5},
		"it has reported":    {last: nodes{"fra-1": 90}, reported: nodes{"fra-1": 5}, want: 5},
		"no longer a member": {last: nodes{"gone": 90}, want: 5},
	} {
		sum, last := peerop.Demand{Files: 5, FilesByNode: c.reported}, peerop.Demand{Files: 90, FilesByNode: c.last}
		if got := withLastSizes(state, quota, sum, last).Files; got != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, got, c.want)
		}
	}
}
