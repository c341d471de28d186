package mesh_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// site is a three-region mesh in which gru can be partitioned. Its users send to a remote room,
// each from a separate device.
type site struct {
	*world
	users []*client.Client
	work  sync.WaitGroup

	mu                  sync.Mutex
	accepted, committed int
	failed              []error
}

const (
	afar  = "~fra/ward"
	local = "~gru/ward"
)

func newSite(t *testing.T, users int) *site {
	s := &site{world: newWorld(t, "fra", "iad", "gru")}
	s.survive = geo.SurviveNode // rooms stay in their home region
	for _, p := range s.peers {
		s.start(p.ID)
	}
	for i := range users {
		s.users = append(s.users, s.dial(fmt.Sprint("user-", i), 2))
	}
	_, err := s.users[0].Publish(t.Context(), client.Message{Room: "~fra/first", Content: "hello"})
	ok(t, err) // fra has a leader, so nothing is accidentally accepted as pending there
	return s
}

func (s *site) cut() {
	s.net.Cut([]string{s.host("gru-1")}, []string{s.host("fra-1"), s.host("iad-1")})
}
func (s *site) heal() { s.net.Heal() }

// say sends n messages per user concurrently and returns when all are durable.
func (s *site) say(what string, n int) {
	var safe sync.WaitGroup
	for u, c := range s.users {
		for i := range n {
			safe.Add(1)
			s.work.Add(1)
			m := client.Message{Room: afar, ID: fmt.Sprintf("%d-%s-%05d", u, what, i), Content: fmt.Sprint("number ", i), Level: client.LevelAccepted}
			m.Settled = func(a client.Ack, err error) {
				defer s.work.Done()
				s.note(a, err)
			}
			c.Send(s.t.Context(), m, func(a client.Ack, err error) {
				defer safe.Done()
				s.note(a, err)
				if err != nil || a.Level == client.LevelCommitted {
					s.work.Done()
				}
			})
		}
	}
	safe.Wait()
}

func (s *site) note(a client.Ack, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
		s.failed = append(s.failed, err)
	case a.Level == client.LevelAccepted:
		s.accepted++
	default:
		s.committed++
	}
}

// wait waits until every send has a final result.
func (s *site) wait() {
	s.t.Helper()
	done := make(chan struct{})
	go func() {
		s.work.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(openWithin):
		s.t.Fatalf("some messages have no end %v after the cut", openWithin)
	}
}

// judge checks that the room has every message once and in per-user order, and that all but the
// last unheard were reported as committed.
func (s *site) judge(want, unheard int) {
	s.t.Helper()
	s.mu.Lock()
	s.t.Logf("%d accepted first, %d committed", s.accepted, s.committed)
	if len(s.failed) > 0 || s.committed != want-unheard {
		s.t.Errorf("%d of %d were committed, %d failed: %v", s.committed, want-unheard, len(s.failed), s.failed[:min(3, len(s.failed))])
	}
	s.mu.Unlock()
	reader := s.dial("reader", 0)
	defer reader.Close()
	seen, last := map[string]bool{}, map[string]string{}
	for after, more := uint64(0), true; more; {
		page, err := reader.History(s.t.Context(), afar, after, 0, client.Linearizable())
		ok(s.t, err)
		for _, e := range page.Events {
			after = e.Seq
			user, n, _ := strings.Cut(e.ID, "-")
			if seen[e.ID] || n <= last[user] {
				s.t.Fatalf("%s comes after %s", e.ID, last[user])
			}
			seen[e.ID], last[user] = true, n
		}
		more = page.More
	}
	if len(seen) != want {
		s.t.Errorf("the room has %d messages, want %d", len(seen), want)
	}
}

func (s *site) end() {
	for _, c := range s.users {
		_ = c.Close()
	}
	s.stopAll()
}

// A site is partitioned for a minute (an hour in long mode) and its node loses power meanwhile.
// Messages to a remote room are kept, then committed once and in order after the partition heals,
// including those of a user who has disconnected.
func TestFault09OfflineEdge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 4)
		const each, last = 2500, 100
		half := 30 * time.Second
		if os.Getenv("STARLING_LONG") != "" {
			half = 30 * time.Minute
		}
		s.say("a", 10)
		if s.accepted > 0 {
			t.Errorf("%d sends to a room that can be reached were accepted first", s.accepted)
		}
		s.cut()
		s.say("b", each/2)
		gone := s.dial("gone", 2)
		for i := range last {
			a, err := gone.Publish(t.Context(), client.Message{Room: afar, ID: fmt.Sprintf("gone-%05d", i), Level: client.LevelAccepted})
			if ok(t, err); a.Level != client.LevelAccepted {
				t.Fatalf("a send to a room that cannot be reached is %v", a.Level)
			}
		}
		_ = gone.Close()
		time.Sleep(half)
		s.kill("gru-1", 0)
		time.Sleep(time.Second)
		s.start("gru-1")
		s.say("c", each/2)
		time.Sleep(half - time.Second)
		if s.committed != 40 || s.accepted != 4*each {
			t.Errorf("%d are committed and %d accepted during the cut", s.committed, s.accepted)
		}
		s.heal()
		healed := time.Now()
		s.wait()
		t.Logf("%d messages are committed %v after the cut", 4*each, time.Since(healed))
		s.judge(4*(10+each)+last, last)
		s.end()
	})
}

// While a site is partitioned, its local rooms keep working, new rooms can be created, and users
// can sign in.
func TestOfflineSiteLives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		ctx := t.Context()
		ok(t, s.disks["gru-1"].Inflict(simdisk.Slow{Sync: 2 * time.Millisecond}))
		p50 := func(c *client.Client) time.Duration {
			var took []time.Duration
			for i := range 101 {
				began := time.Now()
				_, err := c.Publish(ctx, client.Message{Room: local, Content: fmt.Sprint(i)})
				ok(t, err)
				took = append(took, time.Since(began))
				time.Sleep(10 * time.Millisecond)
			}
			slices.Sort(took)
			return took[50]
		}
		before := p50(s.users[0])
		s.cut()
		time.Sleep(time.Minute)
		late := s.dial("late", 2) // with a token issued during the partition
		during := p50(late)
		t.Logf("half of the sends to a local room take %v before the cut and %v during it", before, during)
		if during > before*11/10 {
			t.Errorf("the median of sends to a local room went from %v to %v", before, during)
		}
		fresh := "~gru/made-during-the-cut"
		_, err := late.Create(ctx, fresh, client.AccessMembers)
		ok(t, err)
		ack, err := late.Publish(ctx, client.Message{Room: fresh, Content: "hello", Level: client.LevelAccepted})
		if ok(t, err); ack.Level != client.LevelCommitted || ack.Seq != 2 {
			t.Errorf("a message to a room of the site is %v, with seq %d", ack.Level, ack.Seq)
		}
		s.heal()
		far := s.dial("far", 0)
		read, cancel := context.WithTimeout(ctx, openWithin)
		defer cancel()
		page, err := far.History(read, fresh, 0, 0, client.Linearizable())
		if ok(t, err); len(page.Events) != 2 {
			t.Errorf("%d events of the new room are read in another region", len(page.Events))
		}
		_, _ = far.Close(), late.Close()
		s.end()
	})
}

// Subscribers at a partitioned site see the messages pending there.
func TestPendingIsSeen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 2)
		var mu sync.Mutex
		var shown []string
		f, err := s.users[0].Follow(t.Context(), afar, 0, client.WithPending(func(all []client.Event) {
			mu.Lock()
			defer mu.Unlock()
			shown = nil
			for _, e := range all {
				shown = append(shown, e.User+": "+e.Content)
			}
		}))
		ok(t, err)
		sees := func(want ...string) {
			t.Helper()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(shown, want) {
				t.Errorf("%q are shown as pending, want %q", shown, want)
			}
		}
		s.say("a", 1)
		sees()
		s.cut()
		s.say("b", 1)
		time.Sleep(time.Second)
		mu.Lock()
		slices.Sort(shown)
		mu.Unlock()
		sees("user-0: number 0", "user-1: number 0")
		late, cancel := context.WithTimeout(t.Context(), openWithin)
		defer cancel()
		c := s.dial("late", 2) // a late subscriber reads the node's local state and sees the same
		heard := make(chan int, 2)
		behind, err := c.Follow(late, afar, 0, client.WithPending(func(all []client.Event) { heard <- len(all) }))
		ok(t, err)
		page, err := c.History(late, afar, 0, 0)
		if ok(t, err); len(page.Events) != 2 || page.Head != 2 || page.Age >= 0 {
			t.Errorf("a node that is cut off has %d of %d events, as of %v ago", len(page.Events), page.Head, page.Age)
		}
		for range 2 {
			_, err := behind.Next(late)
			ok(t, err)
		}
		if n := <-heard; n != 2 {
			t.Errorf("%d are shown as pending to who comes later", n)
		}
		_ = c.Close()
		s.heal()
		s.wait()
		time.Sleep(time.Second)
		sees()
		for range 4 {
			_, err := f.Next(t.Context())
			ok(t, err)
		}
		s.judge(4, 0)
		s.end()
	})
}

// A site does not queue messages that its disk must not hold, even if the room is unreachable.
func TestForbiddenIsNotKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.add("fra", "survive=none", "forbid=gru")
		ok(t, s.put("secret/*", "fra", "transit", "survive=none", "forbid=gru"))
		time.Sleep(time.Second) // let the change reach the site
		publish := func(room string) (client.Ack, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return s.users[0].Publish(ctx, client.Message{Room: room, Content: "x", Level: client.LevelAccepted})
		}
		_, err := publish("secret/a")
		ok(t, err)
		s.cut()
		if ack, err := publish("secret/a"); err == nil {
			t.Errorf("what must not be on the site's disk is %v", ack.Level)
		}
		ack, err := publish(afar)
		if ok(t, err); ack.Level != client.LevelAccepted {
			t.Errorf("a room without such a rule is %v", ack.Level)
		}
		var kept []starling.PendingInfo
		if ok(t, s.ask("gru-1", "pending", &kept)); len(kept) != 1 || kept[0].Room != afar || kept[0].Sends != 1 {
			t.Errorf("the site keeps %+v", kept)
		}
		s.heal()
		s.end()
	})
}

// A site still forwards accepted messages after the room has moved to a placement that forbids the
// site.
func TestAcceptedLeavesForbiddenSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		publish := func(content string) client.Level {
			a, err := s.users[0].Publish(t.Context(), client.Message{Room: "secret/a", Content: content, Level: client.LevelAccepted})
			ok(t, err)
			return a.Level
		}
		publish("before")
		s.cut()
		if level := publish("meanwhile"); level != client.LevelAccepted {
			t.Errorf("a send to a room that cannot be reached is %v", level)
		}
		s.add("fra", "survive=none", "forbid=gru")
		ok(t, s.put("secret/*", "fra", "survive=none", "forbid=gru"))
		_, _ = (&story{world: s.world}).moveTo("secret/a", "fra")
		s.heal()
		time.Sleep(30 * time.Second)
		reader := s.dial("reader", 0)
		page, err := reader.History(t.Context(), "secret/a", 0, 0)
		if ok(t, err); page.Head != 2 {
			t.Errorf("the room has %d messages", page.Head)
		}
		_ = reader.Close()
		s.end()
	})
}

// The trace of a pending message shows that it waited.
func TestPendingIsTraced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.say("a", 1)
		s.cut()
		id := [16]byte{1, 2}
		settled := make(chan error, 1)
		ack, err := s.users[0].Publish(t.Context(), client.Message{
			Room: afar, Content: "x", Trace: id, Level: client.LevelAccepted, Settled: func(_ client.Ack, err error) { settled <- err },
		})
		if ok(t, err); ack.Level != client.LevelAccepted {
			t.Errorf("it is %v", ack.Level)
		}
		time.Sleep(3 * time.Minute) // retries, none of which counts as a hop
		s.heal()
		ok(t, <-settled)
		var hops []starling.TraceHop
		ok(t, s.ask("gru-1", "trace", &hops, fmt.Sprintf("%x", id)))
		var what []string
		for _, h := range hops {
			if h.Node == "gru-1" {
				what = append(what, h.What)
			}
		}
		if got := strings.Join(what, " "); got != "edge keep ack" {
			t.Errorf("the node of the site did %q", got)
		}
		s.end()
	})
}
