package access_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// quotaWorld is a mesh of three nodes and two apps, one of which has a quota.
func quotaWorld(t *testing.T, quota ...string) *simcluster.World {
	w := simcluster.NewWorld(t, "fra", "fra", "fra")
	w.Other = edge.Key{ID: "other", App: "other", Secret: []byte(strings.Repeat("other", 8))}
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	var is []starling.AppInfo
	ok(t, w.Ask("fra-1", "apps.set", &is, append([]string{"quota", "demo"}, quota...)...))
	time.Sleep(5 * time.Second)
	return w
}

// flood sends as fast as allowed until a deadline and counts the accepted messages.
func flood(t *testing.T, c *client.Client, room string, until time.Time) *atomic.Int64 {
	taken := new(atomic.Int64)
	for i := range 16 {
		go func() {
			for time.Now().Before(until) {
				if _, err := c.Publish(t.Context(), client.Message{Room: fmt.Sprint(room, i), Content: "x"}); err == nil {
					taken.Add(1)
				}
			}
		}()
	}
	return taken
}

// An app that sends as fast as it can gets its quota, summed over all nodes, wherever it sends.
// Another app is not delayed.
func TestQuotaOfSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := quotaWorld(t, "sends=90")
		defer w.StopAll()
		demo := []*client.Client{w.Dial("a", 0), w.Dial("b", 1), w.Dial("c", 2)}
		other := w.DialOf(w.Other, "o", 0)
		for _, at := range [][]int{{0}, {0, 1, 2}, {2}} {
			const seconds = 20
			until := time.Now().Add(seconds * time.Second)
			var all []*atomic.Int64
			for _, i := range at {
				all = append(all, flood(t, demo[i], "full", until))
			}
			for time.Now().Before(until) {
				began := time.Now()
				simcluster.Say(t, other, client.Message{Room: "free", Content: "x"})
				if took := time.Since(began); took > 50*time.Millisecond {
					t.Errorf("another app waits for %v", took)
				}
				time.Sleep(20 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			sum := int64(0)
			for _, taken := range all {
				sum += taken.Load()
			}
			t.Logf("clients at %v send %d", at, sum)
			if most := int64(90 * seconds); sum < most*8/10 || sum > most*13/10 {
				t.Errorf("clients at %v send %d, and the quota is %d", at, sum, most)
			}
		}
		for _, c := range append(demo, other) {
			ok(t, c.Close())
		}
	})
}

// A rejection names the exceeded quota and gives a retry delay.
func TestQuotasHaveNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := quotaWorld(t, "sends=3", "stored=40")
		defer w.StopAll()
		token, err := edge.Mint(w.Key, edge.Claims{User: "a", Expires: time.Now().Add(time.Hour)})
		ok(t, err)
		a := w.Asker(&wire.Hello{Token: token})
		n := 0
		refused := func() *wire.Error {
			for range 100 {
				n++
				if e := a.Ask(&wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r", Kind: wire.Kind_KIND_MESSAGE, ClientMsgId: fmt.Sprint(n), Attempt: uint32(n)}}}).GetError(); e != nil {
					return e
				}
			}
			return nil
		}
		if e := refused(); e.GetCode() != wire.CodeRateLimited || e.GetQuota() != relay.QuotaSends || e.GetRetryAfterMs() == 0 {
			t.Errorf("a flood is refused with %v", e)
		}
		var is []starling.AppInfo
		ok(t, w.Ask("fra-1", "apps.set", &is, "any", "demo", "sends=0"))
		time.Sleep(5 * time.Second)
		_ = refused() // exceeds the quota, which the next measurement shows
		time.Sleep(30 * time.Second)
		if e := refused(); e.GetCode() != wire.CodeTooMany || e.GetQuota() != relay.QuotaStored || e.GetLimit() != 40 || e.GetRetryAfterMs() == 0 {
			t.Errorf("what is too much to be kept is refused with %v", e)
		}
		ok(t, w.Ask("fra-1", "apps.set", &is, "more", "demo", "stored=0", "egress=10"))
		time.Sleep(5 * time.Second)
		_ = refused()
		time.Sleep(3 * time.Second)
		if e := refused(); e.GetCode() != wire.CodeRateLimited || e.GetQuota() != relay.QuotaEgress || e.GetLimit() != 10 || e.GetRetryAfterMs() == 0 {
			t.Errorf("what makes too many bytes is refused with %v", e)
		}
	})
}

// Many clients connect to three nodes, which admit as many as the quota allows. When some
// disconnect, others are admitted.
func TestQuotaOfConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := quotaWorld(t, "connections=30")
		defer w.StopAll()
		come := func(users, nodes int) (crowd []*client.Client) {
			for i := range users {
				if c := w.Come(fmt.Sprint("u", i), i%nodes); c != nil {
					crowd = append(crowd, c)
				}
			}
			return crowd
		}
		crowd := come(60, 3)
		t.Logf("%d are in", len(crowd))
		if len(crowd) < 20 || len(crowd) > 33 {
			t.Errorf("%d are in", len(crowd))
		}
		for _, c := range crowd[:12] {
			ok(t, c.Close())
		}
		time.Sleep(10 * time.Second)
		next := come(30, 3)
		if len(next) < 8 || len(next) > 16 {
			t.Errorf("12 have gone, and %d come", len(next))
		}
		crowd = append(crowd[12:], next...)
		other := w.DialOf(w.Other, "o", 0)
		ok(t, other.Close())
		for _, c := range crowd {
			ok(t, c.Close())
		}
	})
}

// An app at its storage quota can still stop the responsible user and free space.
func TestFullAppTidiesUp(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		n := simcluster.Say(t, alice, client.Message{Room: "team", Content: "hello"})
		ok(t, w.Ask("iad-1", "apps.set", new([]starling.AppInfo), "1", "demo", "stored=1"))
		time.Sleep(30 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		server := w.Dial(simcluster.StewardName, 0)
		defer server.Close()
		for _, m := range []client.Message{
			{Room: "team", Kind: client.KindBan, Detail: &client.Detail{Subject: "bob"}},
			{Room: "team", Kind: client.KindRecall, Detail: &client.Detail{Target: n}},
			setTo("team", "keep_messages", "1"),
			{Room: "team", Kind: client.KindDelete},
		} {
			_, err := server.Publish(ctx, m)
			ok(t, err)
		}
	})
}
