package locality_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// savedTexts returns the room and the content of each event that a node has saved as lost.
func (w *world) savedTexts() (texts []string) {
	for _, f := range simcluster.OperateFirst(w.World, admin.RecoveredFiles, admin.NoArgs{}) {
		text, err := os.ReadFile(filepath.Join(w.Path(f.Node), f.File))
		ok(w.T, err)
		for line := range bytes.Lines(text) {
			var e recovery.Recovered
			ok(w.T, json.Unmarshal(line, &e))
			texts = append(texts, e.Room+": "+e.Content)
		}
	}
	return simcluster.Sorted(texts)
}

// forgetMoves moves rooms of Frankfurt to a region, and then recovers their first group from a replica
// that has missed that. cut makes the region unreachable before the recovery.
func (w *world) forgetMoves(region string, cut func(), names ...string) {
	for _, name := range names {
		w.Say(w.backend(), name, "before", 1)
	}
	time.Sleep(time.Second)
	group, err := w.First().Directory().Locate("demo", names[0])
	ok(w.T, err)
	w.Stop("fra-3")
	for _, name := range names {
		w.MoveDemoRoom(name, region)
		w.Say(w.backend(), name, "moved", 1)
	}
	w.hangUp()
	w.Kill("fra-1", 0)
	w.Kill("fra-2", 0)
	cut()
	w.Start("fra-3")
	w.Recovers("fra-3", "0")
	w.Recovers("fra-3", fmt.Sprint(group))
}

// The directory has forgotten the moves too, so nothing leads to the rooms while their region is away.
func TestRecoveredGroupSavesSendsToMovedRooms(t *testing.T) {
	for _, region := range []string{"sin", "plant"} {
		t.Run(region, func(t *testing.T) {
			homedInFrankfurt := func(w *world) {
				w.Before = func(n *simcluster.NodeSetup) {
					for i := range n.Config.Apps {
						n.Config.Apps[i].Homes = []string{"fra"}
					}
				}
			}
			nodes := []string{"fra", "fra", "fra"}
			if region == "sin" {
				nodes = append(nodes, region)
			}
			inWorld(t, nodes, homedInFrankfurt, func(t *testing.T, w *world) {
				away := w.AddSite("plant", 1, "demo")[0]
				if region == "sin" {
					away = "sin-1"
				}
				time.Sleep(15 * time.Second)
				w.forgetMoves(region, func() { w.Kill(away, 0) }, "ward", "desk", "idle")
				odo := w.connect("odo", "fra-3")
				w.Say(odo, "ward", "late", 2)
				w.Say(odo, "desk", "late", 1)
				if region == "sin" { // the outdated copy must not move, or it would rank with the room itself
					args := admin.MoveRoomArgs{App: "demo", Room: "desk", Region: "plant"}
					if move, _ := simcluster.OperateOn(w.World, "fra-3", admin.MoveRoom, args); move.Moved {
						t.Error("the outdated copy has moved")
					}
					time.Sleep(time.Minute)
				}
				w.Start(away)
				time.Sleep(2 * time.Minute)

				for _, name := range []string{"ward", "desk", "idle"} {
					if texts, _ := w.History(odo, name); !slices.Equal(texts, []string{"before 1", "moved 1"}) {
						t.Errorf("%s has %q", name, texts)
					}
				}
				want := []string{"desk: late 1", "ward: late 1", "ward: late 2"}
				if got := w.savedTexts(); !slices.Equal(got, want) {
					t.Errorf("the saved messages are %q, want %q", got, want)
				}
			})
		})
	}
}

// The leader of a recovered group compares each old copy with its room before it removes the copy. It must
// be able to, even if the room's content may no longer pass through its region.
func TestRoomLeavesRecoveredGroupForRestrictedGroup(t *testing.T) {
	inHomedWorld(t, []string{"iad", "fra"}, nil, func(t *testing.T, w *world) {
		ok(t, w.Put("ward", "iad"))
		w.Say(w.backend(), "ward", "before", 1)
		w.expectIn("iad", "ward")
		simcluster.OperateFirst(w.World, admin.RenewGroups, admin.NoArgs{})
		time.Sleep(time.Minute)
		w.Add("fra", "allow=fra")
		w.PutOldRule("ward", "fra", simcluster.Allow("fra"))
		time.Sleep(15 * time.Second)
		w.MoveDemoRoom("ward", "fra")
		w.Say(w.connect("odo", "fra-1"), "ward", "moved", 1)
		time.Sleep(2 * time.Minute)
		w.expectIn("fra", "ward")
		if w.inTransit("ward") {
			t.Error("the old copy stays in the forbidden region")
		}
		if saved := w.savedTexts(); len(saved) > 0 {
			t.Errorf("an ordinary move has saved %q as lost", saved)
		}
	})
}
