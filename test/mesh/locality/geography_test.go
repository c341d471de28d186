package locality_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

var (
	modelUsers   = flag.Int("users", 240, "TestGeography: the number of users")
	modelWeeks   = flag.Int("weeks", 3, "TestGeography: the number of weeks")
	clusterUsers = flag.Int("cluster-users", 48, "TestModelMatchesCluster: the number of users")
	clusterTime  = flag.Duration("cluster-time", time.Minute, "TestModelMatchesCluster: how long, in virtual time")
)

// sendsPerDay is how many messages a user sends.
const sendsPerDay = 30

func (o *outcome) String() string {
	var b strings.Builder
	for wait, name := range waitNames {
		fmt.Fprintf(&b, "%s %d/%d, ", name, o.percentile(wait, 0.5).Milliseconds(), o.percentile(wait, 0.95).Milliseconds())
	}
	return fmt.Sprintf("%sp50/p95 in ms; %.1f%% of the sends in one-region rooms are local", b.String(), 100*o.localShare())
}

// TestGeography is the geography benchmark. It plays weeks of the workload against the model, and compares
// the waits with those of the best fixed placement in hindsight.
func TestGeography(t *testing.T) {
	t.Parallel()
	w := newWorkload(testseed.Get(t), *modelUsers, time.Duration(*modelWeeks)*week, float64(*modelWeeks*7*sendsPerDay))
	for _, survive := range []geo.Survive{geo.SurviveNode, geo.SurviveRegion} {
		g := newGeography(survive)
		m := newModel(w, g)
		old, best, got := play(w, g, hashed(w)), play(w, g, hindsight(w, g)), play(w, g, m.place)
		t.Logf("survive: %s, %d users, %d rooms, %d messages", survive, len(w.people), len(w.rooms), len(w.messages))
		for i, o := range []*outcome{old, best, got} {
			t.Logf("%-9s %v; %.2f crossings per message", []string{"hashed", "hindsight", "locality"}[i], o, float64(o.crossings)/float64(len(w.messages)))
		}
		worst := map[float64]float64{}
		for wait := range waits {
			for _, share := range []float64{0.5, 0.95} {
				worst[share] = max(worst[share], float64(got.percentile(wait, share))/float64(best.percentile(wait, share)))
			}
		}
		global := 0
		for room, moves := range m.establishedMoves {
			if w.rooms[room].regions == 1 {
				t.Errorf("a traveller has moved the established room %s", w.rooms[room].id)
			}
			global = max(global, moves)
		}
		copied, perWeek := float64(m.copiedEvents)/float64(len(w.messages)), float64(global)/float64(*modelWeeks)
		t.Logf("worst ratio to hindsight: p50 %.2f, p95 %.2f; %d moves copied %.3f of the messages' bytes; %d established rooms moved, at most %.2f times a week",
			worst[0.5], worst[0.95], m.moves, copied, len(m.establishedMoves), perWeek)
		if got.localShare() < 0.95 || worst[0.5] > 1.15 || worst[0.95] > 1.3 || copied > 0.1 || perWeek > 1 || len(m.inboxMoves) > 0 {
			t.Errorf("survive: %s misses a target; %d travellers' inboxes have moved", survive, len(m.inboxMoves))
		}
	}
}

// clusterRun plays a workload on real nodes.
type clusterRun struct {
	*world
	*workload
	start time.Time
	users []*client.Client

	mu sync.Mutex
	outcome
}

// TestModelMatchesCluster plays the same workload on the model and on twelve simulated nodes.
func TestModelMatchesCluster(t *testing.T) {
	inHomedWorld(t, twelveRegions, nil, func(t *testing.T, w *world) {
		load := newWorkload(testseed.Get(t), *clusterUsers, *clusterTime, 2*clusterTime.Minutes()+8)
		run := &clusterRun{world: w, workload: load}
		run.play(t)
		g := newGeography(geo.SurviveNode)
		m := newModel(load, g)
		want := play(load, g, m.place)
		t.Logf("%d users, %d rooms, %d messages in %v", len(load.people), len(load.rooms), len(load.messages), load.length)
		t.Logf("model    %v", want)
		t.Logf("cluster  %v", &run.outcome)
		used, same := 0, 0
		for i, r := range m.rooms {
			if len(r.times) > 0 {
				if r.unchecked {
					m.check(i, r.due)
				}
				used++
				if slices.Equal(w.regionsOf(load.rooms[i].id), []string{twelveRegions[m.rooms[i].next]}) {
					same++
				}
			}
		}
		t.Logf("%d of %d rooms end in the same region", same, used)
		if gap := want.localShare() - run.localShare(); gap > 0.05 || gap < -0.05 || 10*same < 9*used {
			t.Error("the model differs from the cluster")
		}
	})
}

func (r *clusterRun) play(t *testing.T) {
	for i, p := range r.people {
		r.Next = i / len(twelveRegions) // each region has a subnet of its own
		r.users = append(r.users, r.connect(p.id, twelveRegions[p.home]+"-1"))
	}
	r.Next = 200
	server := r.backend()
	time.Sleep(5 * time.Second)
	r.start = time.Now()
	var actions sync.WaitGroup
	created := make([]chan struct{}, len(r.workload.rooms))
	for i, c := range r.workload.rooms {
		created[i] = make(chan struct{})
		actions.Go(func() {
			defer close(created[i])
			time.Sleep(c.created)
			if len(c.members) > 2 {
				r.createGroup(t, server, c)
			}
		})
	}
	for _, m := range r.messages {
		time.Sleep(time.Until(r.start.Add(m.at)))
		actions.Go(func() {
			<-created[m.room]
			r.exchange(t, m)
		})
	}
	actions.Wait()
	time.Sleep(r.length/4 + 5*time.Second) // the last checks
	r.sort()
}

func (r *clusterRun) createGroup(t *testing.T, server *client.Client, c conversation) {
	simcluster.SayMany(t, server, len(c.members), func(i int) client.Message {
		if i == 0 {
			return client.Message{Room: c.id, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: r.people[c.members[0]].id}
		}
		return client.Message{Room: c.id, Kind: client.KindJoin, ActAs: r.people[c.members[i]].id}
	})
}

// exchange sends a message, and has its reader receive it, open the room and mark it as read.
func (r *clusterRun) exchange(t *testing.T, m message) {
	c, writer, reader := r.workload.rooms[m.room], r.users[m.writer], r.users[m.reader]
	follow, err := reader.FollowFromHead(t.Context(), c.id)
	if err != nil {
		t.Errorf("subscribing to %s: %v", c.id, err)
		return
	}
	defer follow.Close()
	var d [waits]time.Duration
	var event client.Event
	text := fmt.Sprint(m.at)
	var sending sync.WaitGroup
	sending.Go(func() {
		d[waitSend] = took(t, "send", func(ctx context.Context) error {
			_, err := writer.Publish(ctx, client.Message{Room: c.id, Content: text})
			return err
		})
	})
	d[waitDelivery] = took(t, "delivery", func(ctx context.Context) (err error) {
		for err == nil && event.Content != text {
			event, err = follow.Next(ctx)
		}
		return err
	})
	sending.Wait()
	d[waitPage] = took(t, "first page", func(ctx context.Context) error {
		_, err := reader.Messages(ctx, c.id, client.Range{Newest: true})
		return err
	})
	d[waitMark] = took(t, "read mark", func(ctx context.Context) error { _, err := reader.Read(ctx, r.people[m.reader].id, event); return err })
	r.mu.Lock()
	defer r.mu.Unlock()
	for wait := range waits {
		r.waits[wait] = append(r.waits[wait], d[wait])
	}
	if c.regions == 1 {
		r.oneRegionSends++
		if d[waitSend] < 10*time.Millisecond { // less than between any two of the regions
			r.localSends++
		}
	}
}
