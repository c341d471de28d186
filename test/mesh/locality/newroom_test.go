package locality_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

var smallestMesh = []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 1)}

// shop is the smallest mesh, with a backend and a connected buyer in each region.
type shop struct {
	deployment
	backends, buyers map[string]*client.Client
	orders           int
}

func inShop(t *testing.T, test func(*testing.T, *shop)) {
	inDeployment(t, smallestMesh, func(t *testing.T, d deployment) {
		settledWorld(d, threeRegions...)
		s := &shop{deployment: d, backends: map[string]*client.Client{}, buyers: map[string]*client.Client{}}
		for _, region := range threeRegions {
			s.backends[region] = d.dialNode(region+"-1", "backend")
			s.buyers[region] = d.dialNode(region+"-1", "buyer-"+region)
			d.awaitRooms(region, client.InboxRoom("buyer-"+region))
		}
		test(t, s)
	})
}

// create has a region's backend create a room, and then add a member.
func (s *shop) create(region, member string) (room string) {
	s.orders++
	room = fmt.Sprint("order-", s.orders)
	_, err := s.backends[region].Create(s.T.Context(), room, client.AccessMembers)
	ok(s.T, err)
	time.Sleep(150 * time.Millisecond) // the room has had its first check
	simcluster.Say(s.T, s.backends[region], client.Message{Room: room, Kind: client.KindJoin, ActAs: member})
	return room
}

// timeUntilIn returns how long it takes until a region's node has a room in the region's group.
func (s *shop) timeUntilIn(region, room string) time.Duration {
	start := time.Now()
	for !slices.Contains(s.RegionsHolding("demo", room), region) && time.Since(start) < 10*time.Second {
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(start)
}

// sendTimes sends to a room from all regions at once, as the same user.
func (s *shop) sendTimes(room, user string) []time.Duration {
	times := make([]time.Duration, len(threeRegions))
	var sends sync.WaitGroup
	for i, from := range threeRegions {
		sends.Go(func() {
			times[i] = took(s.T, "a send from "+from, func(ctx context.Context) error {
				_, err := s.backends[from].Publish(ctx, client.Message{Room: room, Content: "hello", ActAs: user})
				return err
			})
		})
	}
	sends.Wait()
	return times
}

func TestBackendsRoomBecomesLocalSoon(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for region, limit := range map[string]time.Duration{"fra": 500, "iad": 500, "sin": 800} {
			d := s.timeUntilIn(region, s.create(region, "buyer-"+region))
			if t.Logf("a room is in %s %v after its join", region, d); d > limit*time.Millisecond {
				t.Errorf("want at most %d ms", limit)
			}
		}
		room := s.create("iad", "newcomer")
		time.Sleep(100 * time.Millisecond)
		s.dialNode("iad-1", "newcomer")
		d := s.timeUntilIn("iad", room)
		if t.Logf("a room is in iad %v after its member's first connection", d); d > 900*time.Millisecond {
			t.Error("want at most 900 ms")
		}
	})
}

// Each round sends a little later after the join, so that some send meets each step of the move.
func TestMoveCostsASendOneRefusal(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		inGlobalGroup := s.create("fra", "absent")
		s.sendTimes(inGlobalGroup, "absent") // each node learns where it is
		before := s.sendTimes(inGlobalGroup, "absent")
		for _, to := range threeRegions {
			buyer, slowest := "buyer-"+to, make([]time.Duration, len(threeRegions))
			var room string
			for delay := time.Duration(0); delay < 700*time.Millisecond; delay += 40 * time.Millisecond {
				room = s.create(to, buyer)
				time.Sleep(delay)
				for i, d := range s.sendTimes(room, buyer) {
					slowest[i] = max(slowest[i], d)
				}
				s.timeUntilIn(to, room)
			}
			time.Sleep(time.Second)
			after := s.sendTimes(room, buyer)
			if own := slices.Index(threeRegions, to); slowest[own] < before[own]+near {
				t.Errorf("no send met a move to %s", to)
			}
			for i, from := range threeRegions {
				t.Logf("from %s to a room that moves to %s: %v before, at most %v during, %v after",
					from, to, before[i], slowest[i], after[i])
				// A send that just misses the departure is refused by the old group, and repeated in the new one.
				if limit := before[i] + 50*time.Millisecond + after[i] + near; slowest[i] > limit {
					t.Errorf("want at most %v", limit)
				}
			}
		}
	})
}

// A send can reach the new group before the room does. The sends behind it must not overtake it then.
func TestSendsKeepTheirOrderWhenAnArrivalIsLate(t *testing.T) {
	var lateUntil time.Time
	var mu sync.Mutex
	dropArrivals := func(w *world) {
		w.also(func(n *simcluster.NodeSetup) {
			n.Hooks.DropArrival = func() bool {
				mu.Lock()
				defer mu.Unlock()
				return time.Now().Before(lateUntil)
			}
		})
	}
	inHomedWorld(t, threeRegions, dropArrivals, func(t *testing.T, w *world) {
		ann := w.connect("ann", "sin-1")
		w.awaitIn("sin", client.InboxRoom("ann"))
		for round, late := range []time.Duration{0, 700, 900, 1100, 1300} {
			name := w.named(fmt.Sprint("late", round), "fra", itself)
			mu.Lock()
			lateUntil = time.Now().Add(late * time.Millisecond)
			mu.Unlock()
			const count = 120
			simcluster.SayMany(t, ann, count, func(i int) client.Message {
				time.Sleep(20 * time.Millisecond)
				return client.Message{Room: name, Content: fmt.Sprint(i)}
			})
			w.awaitIn("sin", name)
			events, err := ann.Follow(t.Context(), name, 0)
			ok(t, err)
			for i := 0; i < count; {
				e, err := events.Next(t.Context())
				if ok(t, err); e.Kind != client.KindMessage {
					continue
				}
				if e.Content != fmt.Sprint(i) {
					t.Fatalf("round %d: message %d is %q", round, i, e.Content)
				}
				i++
			}
		}
	})
}

func TestSecondMachineGivesWhatDoctorSays(t *testing.T) {
	inDeployment(t, smallestMesh, func(t *testing.T, d deployment) {
		settledWorld(d, threeRegions...)
		ann := d.dialNode("sin-1", "ann")
		_, err := d.Server.Create(t.Context(), "~sin/order-1", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, d.Server, client.Message{Room: "~sin/order-1", Kind: client.KindJoin, ActAs: "ann"})
		expect := func(wait time.Duration, noted bool) {
			t.Helper()
			ok(t, send(ann, "~sin/order-1")(t.Context()))
			ack, shown := took(t, "a send", send(ann, "~sin/order-1")), d.quorumRTT("sin")
			notes := strings.Join(d.Diagnose("fra-1").Notes, "\n")
			t.Logf("the ack takes %v, the overview has %v, and doctor notes:\n%s", ack, shown, notes)
			if tolerance := 5*time.Millisecond + wait/5; (ack-wait).Abs() > tolerance || (shown-wait).Abs() > tolerance {
				t.Errorf("want about %v", wait)
			}
			if strings.Contains(notes, "With a second machine in sin") != noted {
				t.Errorf("want a note about sin: %v", noted)
			}
		}
		expect(rtt("sin", "fra"), true)
		d.Open(pop("sin", 2))
		d.Await("a near quorum in sin", 3*time.Minute, func() bool { return d.quorumRTT("sin") < near })
		time.Sleep(5 * time.Second)
		expect(0, false)
	})
}

// quorumRTT returns the longest that the overview gives for a region's groups, or an hour if one is unknown.
func (d deployment) quorumRTT(region string) (longest time.Duration) {
	for _, g := range simcluster.OperateFirst(d.World, admin.ShowOverview, admin.NoArgs{}).Groups {
		switch {
		case g.Region != region || g.ID == 0:
		case g.QuorumRTT == nil:
			return time.Hour
		default:
			longest = max(longest, time.Duration(*g.QuorumRTT*float64(time.Millisecond)))
		}
	}
	return longest
}
