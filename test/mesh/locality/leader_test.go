package locality_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A former leader still copies a room to Sydney when its successor moves the room to Amsterdam.
func TestFormerLeaderCompletesNoOtherMove(t *testing.T) {
	const slow = 500 * time.Millisecond
	inHomedWorld(t, []string{"fra", "fra", "fra", "ams", "syd"}, nil, func(t *testing.T, w *world) {
		name := w.named("archive", "fra", itself)
		simcluster.SayMany(t, w.backend(), 1500, func(int) client.Message {
			return client.Message{Room: name, Content: strings.Repeat(rand.Text(), 100)}
		})
		group, err := w.First().Directory().Locate("demo", name)
		ok(t, err)
		w.Net.SetAccess((&simcluster.Story{World: w.World}).Hosts([]string{"syd-1"})[0], simnet.Access{P50: slow, P90: slow, P99: slow})
		former := w.First().Parts.Replicas.Host().Leader(group)
		progress, err := simcluster.OperateOn(w.World, former, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: name, Region: "syd"})
		if err != nil || progress.Moved {
			t.Fatalf("the first move is at %+v, %v", progress, err)
		}
		_, err = w.Nodes[former].Node.Parts.Replicas.Host().Transfer(t.Context(), group, "")
		ok(t, err)
		w.MoveDemoRoom(name, "ams")
		time.Sleep(15 * time.Second)
		if regions := w.regionsOf(name); !slices.Equal(regions, []string{"ams"}) {
			t.Errorf("the room is in %v", regions)
		}
	})
}

// The inbox moves twice, and then the group that keeps its name restarts. That group cannot take
// the second redirect while it has its old copy, and it resumes the first move.
func TestMovesDoNotWaitForEachOther(t *testing.T) {
	inHomedWorld(t, []string{"fra", "iad", "gru"}, nil, func(t *testing.T, w *world) {
		user := w.named("ann", "fra", client.InboxRoom)
		inbox := client.InboxRoom(user)
		time.Sleep(10 * time.Second)
		for _, region := range []string{"iad", "gru"} {
			w.connect(user, region+"-1")
			for end := time.Now().Add(2 * time.Second); !slices.Equal(w.regionsOf(inbox), []string{region}); time.Sleep(10 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("the inbox has not come to %s at once", region)
				}
			}
		}
		w.Stop("fra-1")
		w.Start("fra-1")
		w.awaitIn("gru", inbox)
	})
}
