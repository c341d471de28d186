package status

import (
	"errors"
	"reflect"
	"strconv"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestMergeGroups(t *testing.T) {
	report := func(node string, epoch, term uint64, leader string, rooms int) admin.GroupInfo {
		return admin.GroupInfo{ID: 1, Epoch: epoch, Term: term, Leader: leader, Rooms: rooms, Replicas: []admin.ReplicaInfo{{Node: node}}}
	}
	got := mergeGroups([]admin.GroupInfo{
		report("obsolete-1", 0, 9, "obsolete-1", 50),
		report("a", 7, 1, "a", 3),
		report("b", 7, 2, "", 5),
		report("obsolete-2", 0, 9, "obsolete-1", 50),
		report("c", 7, 2, "c", 4),
		report("d", 7, 1, "a", 3),
	})
	want := &admin.GroupInfo{ID: 1, Epoch: 7, Term: 2, Leader: "c", Rooms: 5, Replicas: []admin.ReplicaInfo{{Node: "a"}, {Node: "b"}, {Node: "c"}, {Node: "d"}}}
	if len(got) != 1 || !reflect.DeepEqual(got[1], want) {
		t.Errorf("got %d groups, group 1 = %+v; want %+v", len(got), got[1], want)
	}
}

func TestHashIsComputedOncePerIndex(t *testing.T) {
	var cache hashCache
	computed := 0
	compute := func() string {
		computed++
		return strconv.Itoa(computed)
	}
	for _, c := range []struct {
		group   uint32
		applied uint64
		want    string
	}{{1, 0, "1"}, {1, 0, "1"}, {2, 0, "2"}, {1, 5, "3"}, {2, 0, "2"}} {
		if got := cache.get(c.group, c.applied, compute); got != c.want {
			t.Errorf("group %d at %d: hash %s, want %s", c.group, c.applied, got, c.want)
		}
	}
}

func TestCheckNamesEachFailedComponent(t *testing.T) {
	fails := func() error { return errors.New("broken") }
	ready := make(chan struct{})
	r := &Reporter{cfg: Config{Ready: ready, Checks: []Check{{"a", fails}, {"b", func() error { return nil }}, {"c", fails}}}}
	if err := r.Check(); err != nil {
		t.Errorf("before the node is ready: %v", err)
	}
	close(ready)
	if err := r.Check(); err == nil || err.Error() != "a: broken\nc: broken" {
		t.Errorf("got %v, want the errors of a and c", err)
	}
}

func TestUnsentHighWaterMark(t *testing.T) {
	var r Reporter
	for _, unsent := range []int{10, 300, 20} {
		r.ObserveUnsent(1000, unsent)
	}
	if got := r.maxUnsent.Load(); got != 300 {
		t.Errorf("got %d, want 300", got)
	}
}
