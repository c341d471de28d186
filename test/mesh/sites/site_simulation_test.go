package sites_test

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// uplinkStory is a chat in which both ends of a bad uplink create the same rooms and users.
type uplinkStory struct {
	*simcluster.HomesWorld
	story   *simcluster.Story // records the history
	pia     [2]*client.Client
	session int
	rounds  int
	regions map[string]string // where each room must end up

	mu    sync.Mutex
	sends []*oracle.Send
}

// Rooms that exist before the uplink fails.
var uplinkRooms = map[string]string{"plant/busy": "plant", "office": "fra", "plant/old": "fra"}

func simulateUplink(t *testing.T, prepare func(*simcluster.World), faults func(*uplinkStory)) {
	simcluster.WithHomesWorld(t, prepare, func(t *testing.T, w *simcluster.HomesWorld) {
		s := &uplinkStory{HomesWorld: w, story: &simcluster.Story{World: w.World, Rec: &oracle.Recorder{}}, regions: map[string]string{}}
		w.SetHome("plant", "pia")
		w.AwaitHome("pia", "plant")
		s.connect()
		s.round()
		faults(s)
		w.Net.Heal()
		s.converge()
	})
}

// connect signs pia in at both ends.
func (s *uplinkStory) connect() {
	s.session++
	for end := range s.pia {
		s.pia[end] = s.SignIn(end, edge.Claims{User: "pia"})
	}
	if s.session == 1 {
		for end, c := range s.pia {
			s.story.Follow(c, fmt.Sprint("follower-", end), "plant/busy")
			s.story.Follow(c, fmt.Sprint("follower-", end), "office")
		}
	}
}

// round makes both ends write at once: to the old rooms, and to new rooms and a new user, whose
// first token arrives at the site.
func (s *uplinkStory) round() {
	s.rounds++
	user := fmt.Sprint("new", s.rounds)
	rooms := map[string]string{"plant/" + user: "plant", "office-" + user: "fra", client.DirectRoom("pia", user): "plant"}
	for room, region := range uplinkRooms {
		rooms[room] = region
	}
	s.regions[client.InboxRoom(user)] = "plant"
	var calls sync.WaitGroup
	for end, home := range []string{"", "plant"} {
		newcomer := s.SignIn(end, edge.Claims{User: user, Name: "New Hand", Home: home})
		calls.Go(func() { s.publish(newcomer, end, client.DirectRoom(user, "kai")) })
		for room, region := range rooms {
			s.regions[room] = region
			calls.Go(func() { s.publish(s.pia[end], end, room) })
		}
	}
	calls.Wait()
}

// publish sends a message, which the node must commit or accept.
func (s *uplinkStory) publish(c *client.Client, end int, room string) {
	id := fmt.Sprintf("%s-%d-%d", room, end, s.rounds)
	x := &oracle.Send{App: "demo", Room: room, User: c.User(), Device: fmt.Sprint(end), N: s.rounds, ID: id, Hash: oracle.Sum(id), Call: time.Now().UnixNano(), Outcome: oracle.Unknown}
	settled := func(ack client.Ack, err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if err == nil && ack.Seq > 0 {
			x.Outcome, x.Seq, x.Return = oracle.Acked, ack.Seq, time.Now().UnixNano()
		}
	}
	ack, err := c.Publish(s.Soon(), client.Message{Room: room, ID: id, Content: id, Level: client.LevelAccepted, Settled: settled})
	if settled(ack, err); err != nil {
		s.T.Errorf("sending %s: %v", id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sends = append(s.sends, x)
}

// converge checks that each room exists once, and holds each accepted message once.
func (s *uplinkStory) converge() {
	healed := time.Now()
	for i := 1; i <= s.rounds; i++ {
		user := fmt.Sprint("new", i)
		s.regions[client.DirectRoom(user, "kai")] = "plant"
		s.ExpectIn("plant", client.InboxRoom(user))
		s.ExpectName(s.pia[simcluster.ViaCloud], user, "New Hand")
		s.ExpectList(s.SignIn(simcluster.ViaBox, edge.Claims{User: user}), client.DirectRoom(user, "kai")+"=0 "+client.DirectRoom(user, "pia")+"=2")
	}
	readers := []*client.Client{s.SignIn(simcluster.ViaCloud, simcluster.Server), s.SignIn(simcluster.ViaBox, simcluster.Server)}
	for room, region := range s.regions {
		s.ExpectIn(region, room)
		s.expectMessages(room, readers)
	}
	s.story.Even()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.sends {
		if x.Room != "plant/old" {
			s.story.Rec.Add(*x)
		}
	}
	if found := oracle.Check(s.story.Rec.History()); len(found) > 0 {
		s.T.Error(oracle.Report(found))
	}
	s.T.Logf("checked %d sends and %d rooms within %v of the last fault", len(s.sends), len(s.regions), time.Since(healed))
}

func (s *uplinkStory) expectMessages(room string, readers []*client.Client) {
	var want []string
	for _, x := range s.sends {
		if x.Room == room {
			want = append(want, x.ID)
		}
	}
	if slices.Sort(want); len(want) == 0 {
		return
	}
	for end, c := range readers {
		s.Expect(fmt.Sprint(want), func() string {
			page, _ := c.History(s.Soon(), room, 0, 0, client.Linearizable())
			var got []string
			for _, e := range page.Events {
				if e.User != "kai" {
					got = append(got, e.Content)
				}
			}
			slices.Sort(got)
			return fmt.Sprint(got)
		})
		if room != "plant/old" { // its first message is not in the history
			s.story.Export(c, fmt.Sprint("export-", end), room)
		}
	}
}

// To save CPU time, the nodes are off between the rounds unless STARLING_LONG is set.
func TestSiteCutForSevenDays(t *testing.T) {
	simulateUplink(t, nil, func(s *uplinkStory) {
		s.CutSite("plant")
		for _, days := range []time.Duration{3, 4} {
			s.round()
			time.Sleep(20 * time.Second)
			for _, c := range s.Clients {
				_ = c.Close()
			}
			if os.Getenv("STARLING_LONG") == "" {
				s.StopAll()
			}
			time.Sleep(days * 24 * time.Hour)
			s.StopAll()
			for _, p := range s.Peers {
				s.Start(p.ID)
			}
			s.connect()
		}
		s.round()
		s.ExpectIn("plant", "plant/new4", client.DirectRoom("pia", "new4"))
		s.ExpectIn("fra", "office-new4", client.DirectRoom("kai", "new4"))
	})
}

func (s *uplinkStory) chat() {
	for range simcluster.Rounds(4, 40) {
		time.Sleep(12 * time.Second)
		s.round()
	}
}

func TestSiteUplinkFlaps(t *testing.T) {
	simulateUplink(t, nil, func(s *uplinkStory) {
		inside, outside := s.UplinkEnds("plant")
		s.Net.Flap(inside, outside, 20*time.Second)
		s.chat()
	})
}

// The uplink has 256 kbit/s, 5% loss and round trips of 600 ms, from the enrollment to the end.
func TestSiteUplinkIsSlow(t *testing.T) {
	simulateUplink(t, func(w *simcluster.World) {
		w.UplinkRTT = 600 * time.Millisecond
		w.Net = simnet.New(w.T, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
			if w.Region(from) == w.Region(to) {
				return simnet.Line{}
			}
			return simnet.Line{Rate: 256_000 / 8, Queue: 32 << 10, Loss: 0.05}
		}})
	}, (*uplinkStory).chat)
}
