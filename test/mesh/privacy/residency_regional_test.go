package privacy_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func inTwoRegions(t *testing.T, test func(*testing.T, *simcluster.World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Survive = geo.SurviveNode
		w.StartAll()
		test(t, w)
		w.StopAll()
	})
}

// restrict gives all rooms a rule with the home fra, and moves none.
func restrict(w *simcluster.World, class string) {
	w.Add("fra", class)
	w.PutOldRule("*", "fra", simcluster.Allow(strings.Split(strings.TrimPrefix(class, "allow="), ",")...))
	time.Sleep(3 * time.Second) // until all nodes have the rule
}

func wantResidencyRefusal(t *testing.T, what string, err error) {
	t.Helper()
	if wire.Code(err) != wire.CodeForbidden || !strings.Contains(err.Error(), "residency rule") {
		t.Errorf("%s: got %v, want a refusal by the residency rule", what, err)
	}
}

func TestRegionalIDCannotEscapeResidency(t *testing.T) {
	inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
		const secret = "c2FsYXJpZXMgb2YgZnJh"
		box := w.AddSite("plant", 1, "demo")[0]
		restrict(w, "allow=fra")
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		server := w.Backend(w.Key, simcluster.Server, 0)
		for _, room := range []string{"~iad/pay", "~plant/pay"} {
			for _, c := range []*client.Client{alice, bob} {
				_, err := c.Publish(t.Context(), client.Message{Room: room, Kind: client.KindCreate, Access: client.AccessGroup})
				wantResidencyRefusal(t, "creating "+room, err)
				_, err = c.Publish(t.Context(), client.Message{Room: room + "-sent", Content: secret})
				wantResidencyRefusal(t, "a first send to "+room, err)
				_, err = c.Upload(t.Context(), room, "pay.txt", "", strings.NewReader(secret), nil)
				wantResidencyRefusal(t, "an upload to "+room, err)
			}
			_, err := server.CreateRoom(t.Context(), &apiv1.CreateRoomRequest{Room: room + "-api", Access: apiv1.Access_ACCESS_GROUP})
			simcluster.Refuses(t, "the API for "+room, err, "permission_denied/forbidden")
		}
		if w.Nodes["iad-1"].Node.Parts.Router.MayStore(room.ID{App: "demo", Room: "~iad/pay"}) {
			t.Error("iad may queue the sends to a refused room")
		}
		w.Say(alice, "~fra/pay", secret, 1)
		w.Say(alice, "plant/line", "the site's own rule applies", 1)
		for node, want := range map[string]bool{"fra-1": true, "iad-1": false, box: false} {
			if found := w.Holds(node, secret); (len(found) > 0) != want {
				t.Errorf("%s has the text in %v", node, found)
			}
		}
	})
}

// The default groups of an allowed region can have replicas anywhere.
func TestRegionalIDNeedsRestrictedGroup(t *testing.T) {
	inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
		restrict(w, "allow=fra,iad")
		alice := w.Dial("alice", 0)
		defer alice.Close()
		_, err := alice.Publish(t.Context(), client.Message{Room: "~iad/pay", Content: "hello"})
		wantResidencyRefusal(t, "a send", err)
		w.Add("iad", "allow=fra,iad")
		time.Sleep(3 * time.Second) // until all nodes have the group
		w.Say(alice, "~iad/pay", "hello", 1)
		wantMisplaced(w)
	})
}

func wantMisplaced(w *simcluster.World, want ...string) {
	w.T.Helper()
	var named []string
	for _, f := range w.Diagnose("fra-1").Findings {
		if f.Code == "residency_unchecked" {
			named = append(named, "unchecked: "+f.Severity)
		}
		for _, line := range f.Evidence {
			if f.Code == "residency_broken" {
				named = append(named, strings.Split(line, `"`)[1])
			}
		}
	}
	if !slices.Equal(named, want) {
		w.T.Errorf("doctor names %q, want %q", named, want)
	}
}

func TestMisplacedRoomsKeepWorking(t *testing.T) {
	folder := blob.Folder(t.TempDir())
	inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
		for _, name := range []string{"~iad/deleted", "~iad/kept", "~iad/moved", "plain"} {
			w.SendThrough("iad-1", name, "before the rule")
		}
		restrict(w, "allow=fra")
		w.SendThrough("fra-1", "~iad/kept", "after the rule")
		wantMisplaced(w, "plain", "~iad/deleted", "~iad/kept", "~iad/moved")
		w.MoveDemoRoom("plain", "fra")

		const secret = "b25seSBpbiBmcmFua2Z1cnQ"
		_, err := w.Backend(w.Key, simcluster.Server, 0).DeleteRoom(t.Context(), &apiv1.DeleteRoomRequest{Room: "~iad/deleted"})
		ok(t, err)
		w.MoveDemoRoom("~iad/moved", "fra")
		w.SendThrough("fra-1", "~iad/moved", secret)
		wantMisplaced(w, "~iad/kept")

		archive := backup.Open(folder, nil)
		m := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(15 * time.Second) // until the new cluster is up
		restrict(w, "allow=fra")
		w.MustRestore(archive, m, backup.RestoreOptions{})
		alice := w.Dial("alice", 0)
		defer alice.Close()
		for _, name := range []string{"~iad/kept", "~iad/moved"} {
			if ack := w.Say(alice, name, "after the restore", 1); ack.Seq != 3 {
				t.Errorf("%s continues at seq %d, want 3", name, ack.Seq)
			}
		}
		wantMisplaced(w, "~iad/kept")
		if found := w.Holds("iad-1", secret); len(found) > 0 {
			t.Errorf("the restore took the moved room back to iad: %v", found)
		}
	})
}

func TestResidencyAtOfflineSite(t *testing.T) {
	inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
		box := w.AddSite("plant", 1, "demo")[0]
		w.SendThrough("fra-1", "~plant/old", "before the rule")
		restrict(w, "allow=fra")
		pia := w.Dial("pia", w.PeerIndex(box))
		defer pia.Close()
		w.CutSite("plant")
		w.Say(pia, "~plant/old", "offline", 1)
		_, err := pia.Publish(t.Context(), client.Message{Room: "~plant/new", Content: "offline"})
		wantResidencyRefusal(t, "a first send", err)
		wantMisplaced(w, "~plant/old")
	})
}

func TestDoctorNamesMisplacedFunctionState(t *testing.T) {
	inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
		w.SendThrough("iad-1", "~iad/pay", "before the rule")
		ok(t, journal.New(w.First().Parts.Router, room.ID{App: "demo", Room: "~iad/pay"}, "").Create(t.Context()))
		restrict(w, "allow=fra")
		for _, name := range []string{"~iad/pay", room.Companion("~iad/pay")} { // without a function, the state does not follow
			wantMisplaced(w, name)
			w.MoveDemoRoom(name, "fra")
			time.Sleep(3 * time.Second) // until all replicas have the move
		}
		wantMisplaced(w)
	})
}

func TestDoctorReportsUncheckedResidency(t *testing.T) {
	for _, pattern := range []string{"*", "eu/*"} {
		t.Run(pattern, func(t *testing.T) {
			inTwoRegions(t, func(t *testing.T, w *simcluster.World) {
				w.Add("iad", "allow=iad")
				w.Add("fra", "allow=fra")
				ok(t, w.Put(pattern, "fra", "allow=fra"))
				time.Sleep(3 * time.Second) // until all nodes have the rule
				wantMisplaced(w)
				w.Stop("iad-1")
				wantMisplaced(w, "unchecked: warning")
			})
		})
	}
}
