package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// A site is partitioned for a minute (an hour in long mode) and its node loses power meanwhile.
// Messages to a remote room are kept, then committed once and in order after the partition heals,
// including those of a user who has disconnected.
func TestFault09OfflineEdge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 4)
		const each, last = 2500, 100
		half := 30 * time.Second
		if os.Getenv("STARLING_LONG") != "" {
			half = 30 * time.Minute
		}
		s.Say("a", 10)
		if s.Accepted > 0 {
			t.Errorf("%d sends to a room that can be reached were accepted first", s.Accepted)
		}
		s.Cut()
		s.Say("b", each/2)
		gone := s.Dial("gone", 2)
		for i := range last {
			a, err := gone.Publish(t.Context(), client.Message{Room: simcluster.Afar, ID: fmt.Sprintf("gone-%05d", i), Level: client.LevelAccepted})
			if ok(t, err); a.Level != client.LevelAccepted {
				t.Fatalf("a send to a room that cannot be reached is %v", a.Level)
			}
		}
		_ = gone.Close()
		time.Sleep(half)
		s.Kill("gru-1", 0)
		time.Sleep(time.Second)
		s.Start("gru-1")
		s.Say("c", each/2)
		time.Sleep(half - time.Second)
		if s.Committed != 40 || s.Accepted != 4*each {
			t.Errorf("%d are committed and %d accepted during the cut", s.Committed, s.Accepted)
		}
		s.Heal()
		healed := time.Now()
		s.Wait()
		t.Logf("%d messages are committed %v after the cut", 4*each, time.Since(healed))
		s.Judge(4*(10+each)+last, last)
		s.End()
	})
}

// While a site is partitioned, its local rooms keep working, new rooms can be created, and users
// can sign in.
func TestOfflineSiteLives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 1)
		ctx := t.Context()
		ok(t, s.Disks["gru-1"].Inflict(simdisk.Slow{Sync: 2 * time.Millisecond}))
		p50 := func(c *client.Client) time.Duration {
			var took []time.Duration
			for i := range 101 {
				began := time.Now()
				_, err := c.Publish(ctx, client.Message{Room: simcluster.Local, Content: fmt.Sprint(i)})
				ok(t, err)
				took = append(took, time.Since(began))
				time.Sleep(10 * time.Millisecond)
			}
			slices.Sort(took)
			return took[50]
		}
		before := p50(s.Users[0])
		s.Cut()
		time.Sleep(time.Minute)
		late := s.Dial("late", 2) // with a token issued during the partition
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
		s.Heal()
		far := s.Dial("far", 0)
		read, cancel := context.WithTimeout(ctx, simcluster.OpenWithin)
		defer cancel()
		page, err := far.History(read, fresh, 0, 0, client.Linearizable())
		if ok(t, err); len(page.Events) != 2 {
			t.Errorf("%d events of the new room are read in another region", len(page.Events))
		}
		_, _ = far.Close(), late.Close()
		s.End()
	})
}

// Subscribers at a partitioned site see the messages pending there.
func TestPendingIsSeen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 2)
		var mu sync.Mutex
		var shown []string
		f, err := s.Users[0].Follow(t.Context(), simcluster.Afar, 0, client.WithPending(func(all []client.Event) {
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
		s.Say("a", 1)
		sees()
		s.Cut()
		s.Say("b", 1)
		time.Sleep(time.Second)
		mu.Lock()
		slices.Sort(shown)
		mu.Unlock()
		sees("user-0: number 0", "user-1: number 0")
		late, cancel := context.WithTimeout(t.Context(), simcluster.OpenWithin)
		defer cancel()
		c := s.Dial("late", 2) // a late subscriber reads the node's local state and sees the same
		heard := make(chan int, 2)
		behind, err := c.Follow(late, simcluster.Afar, 0, client.WithPending(func(all []client.Event) { heard <- len(all) }))
		ok(t, err)
		page, err := c.History(late, simcluster.Afar, 0, 0)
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
		s.Heal()
		s.Wait()
		time.Sleep(time.Second)
		sees()
		for range 4 {
			_, err := f.Next(t.Context())
			ok(t, err)
		}
		s.Judge(4, 0)
		s.End()
	})
}

// A site does not queue messages that its disk must not hold, even if the room is unreachable.
func TestForbiddenIsNotKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 1)
		s.Add("fra", "survive=none", "forbid=gru")
		ok(t, s.Put("secret/*", "fra", "transit", "survive=none", "forbid=gru"))
		time.Sleep(time.Second) // let the change reach the site
		publish := func(room string) (client.Ack, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return s.Users[0].Publish(ctx, client.Message{Room: room, Content: "x", Level: client.LevelAccepted})
		}
		_, err := publish("secret/a")
		ok(t, err)
		s.Cut()
		if ack, err := publish("secret/a"); err == nil {
			t.Errorf("what must not be on the site's disk is %v", ack.Level)
		}
		ack, err := publish(simcluster.Afar)
		if ok(t, err); ack.Level != client.LevelAccepted {
			t.Errorf("a room without such a rule is %v", ack.Level)
		}
		var kept []starling.PendingInfo
		if ok(t, s.Ask("gru-1", "pending", &kept)); len(kept) != 1 || kept[0].Room != simcluster.Afar || kept[0].Sends != 1 {
			t.Errorf("the site keeps %+v", kept)
		}
		s.Heal()
		s.End()
	})
}

// A site still forwards accepted messages after the room has moved to a placement that forbids the
// site.
func TestAcceptedLeavesForbiddenSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 1)
		publish := func(content string) client.Level {
			a, err := s.Users[0].Publish(t.Context(), client.Message{Room: "secret/a", Content: content, Level: client.LevelAccepted})
			ok(t, err)
			return a.Level
		}
		publish("before")
		s.Cut()
		if level := publish("meanwhile"); level != client.LevelAccepted {
			t.Errorf("a send to a room that cannot be reached is %v", level)
		}
		s.Add("fra", "survive=none", "forbid=gru")
		ok(t, s.Put("secret/*", "fra", "survive=none", "forbid=gru"))
		_, _ = (&simcluster.Story{World: s.World}).MoveTo("secret/a", "fra")
		s.Heal()
		time.Sleep(30 * time.Second)
		reader := s.Dial("reader", 0)
		page, err := reader.History(t.Context(), "secret/a", 0, 0)
		if ok(t, err); page.Head != 2 {
			t.Errorf("the room has %d messages", page.Head)
		}
		_ = reader.Close()
		s.End()
	})
}

// The trace of a pending message shows that it waited.
func TestPendingIsTraced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := simcluster.NewSite(t, 1)
		s.Say("a", 1)
		s.Cut()
		id := [16]byte{1, 2}
		settled := make(chan error, 1)
		ack, err := s.Users[0].Publish(t.Context(), client.Message{
			Room: simcluster.Afar, Content: "x", Trace: id, Level: client.LevelAccepted, Settled: func(_ client.Ack, err error) { settled <- err },
		})
		if ok(t, err); ack.Level != client.LevelAccepted {
			t.Errorf("it is %v", ack.Level)
		}
		time.Sleep(3 * time.Minute) // retries, none of which counts as a hop
		s.Heal()
		ok(t, <-settled)
		var hops []starling.TraceHop
		ok(t, s.Ask("gru-1", "trace", &hops, fmt.Sprintf("%x", id)))
		var what []string
		for _, h := range hops {
			if h.Node == "gru-1" {
				what = append(what, h.What)
			}
		}
		if got := strings.Join(what, " "); got != "edge keep ack" {
			t.Errorf("the node of the site did %q", got)
		}
		s.End()
	})
}
