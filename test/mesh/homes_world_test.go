package mesh_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
)

// homesWorld is a cloud node and the box of the site plant, at these indexes of world.peers.
type homesWorld struct {
	*world
	clients []*client.Client
}

const viaCloud, viaBox = 0, 1

func withHomesWorld(t *testing.T, prepare func(*world), test func(*testing.T, *homesWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra")}
		defer w.close()
		if w.survive = geo.SurviveNode; prepare != nil {
			prepare(w.world)
		}
		w.start("fra-1")
		w.say(w.signIn(viaCloud, edge.Claims{User: "kai"}), "plant/old", "older than the site")
		w.addSite("plant", 1, "demo")
		test(t, w)
	})
}

func (w *homesWorld) close() {
	for _, c := range w.clients {
		_ = c.Close()
	}
	w.clients = nil
	w.stopAll()
}

// soon returns a context for one request.
func (w *homesWorld) soon() context.Context {
	ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
	w.t.Cleanup(cancel)
	return ctx
}

func (w *homesWorld) signIn(node int, claims edge.Claims) *client.Client {
	w.t.Helper()
	w.next++
	host := fmt.Sprintf("10.0.%d.%d", node, 10+w.next)
	tr := &quic.Transport{Conn: w.net.Conn(host + ":9000")}
	w.t.Cleanup(func() { _ = tr.Close() })
	claims.Expires = time.Now().Add(time.Hour)
	token, err := edge.Mint(w.key, claims)
	ok(w.t, err)
	cfg := w.clientConfig(w.key, claims.User, tr, func() string { return host }, node)
	cfg.Token = func(context.Context) (string, error) { return token, nil }
	c, err := client.Dial(w.t.Context(), cfg)
	ok(w.t, err)
	w.clients = append(w.clients, c)
	return c
}

func (w *homesWorld) acked(ack client.Ack, err error) client.Ack {
	w.t.Helper()
	ok(w.t, err)
	return ack
}

func (w *homesWorld) say(c *client.Client, room, text string) uint64 {
	w.t.Helper()
	return w.acked(c.Room(room).Send(w.soon(), text)).Seq
}

// group creates a private room, whose members join by invitation.
func (w *homesWorld) group(room string, owner *client.Client, members ...*client.Client) {
	w.t.Helper()
	w.acked(owner.Create(w.soon(), room, client.AccessGroup))
	for _, m := range members {
		w.acked(owner.Room(room).Invite(w.soon(), m.User()))
		w.acked(m.Room(room).Join(w.soon()))
	}
}

func (w *homesWorld) rename(c *client.Client, name string) {
	w.t.Helper()
	if p, err := c.SetProfile(w.soon(), "", client.ProfileUpdate{Name: &name}); err != nil || p.Name != name {
		w.t.Errorf("renaming %s: %+v, %v", c.User(), p, err)
	}
}

func (w *homesWorld) setHome(home string, users ...string) {
	w.t.Helper()
	_, err := operateOn(w.world, "fra-1", admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: users, Home: home})
	ok(w.t, err)
}

// awaitHome waits until all nodes know a user's home, and that the site is ready.
func (w *homesWorld) awaitHome(user, home string) {
	w.t.Helper()
	if s := w.first().Directory(); s.HomesInInboxes("demo") && s.UserHome("demo", user).At == 0 {
		w.expectHome(user, home)
		home = ""
	}
	w.awaitDirectory("the home of "+user, func(*directory.State) bool {
		for _, r := range w.nodes {
			if s := r.node.Directory(); s.UserHome("demo", user).Region != home || !s.Delegated("demo", "plant") {
				return false
			}
		}
		return true
	})
}

func (w *homesWorld) powerCycle(node int) {
	w.kill(w.peers[node].ID, 0)
	w.start(w.peers[node].ID)
}

// expect waits until get returns want.
func (w *homesWorld) expect(want string, get func() string) {
	w.t.Helper()
	got := get()
	for end := time.Now().Add(90 * time.Second); got != want && time.Now().Before(end); got = get() {
		time.Sleep(time.Second)
	}
	if got != want {
		w.t.Errorf("got  %s\nwant %s", got, want)
	}
}

// expectList checks the unread counts of a conversation list. A ? marks a stale entry.
func (w *homesWorld) expectList(c *client.Client, want string) {
	w.t.Helper()
	w.expect(want, func() string {
		list, _, err := c.Conversations(w.soon(), 0)
		if err != nil {
			return err.Error()
		}
		var entries []string
		for _, e := range list {
			entries = append(entries, fmt.Sprintf("%s=%d%s", e.Room, e.Unread, staleMark(e.Stale)))
		}
		slices.Sort(entries)
		return strings.Join(entries, " ")
	})
}

func staleMark(stale bool) string {
	if stale {
		return "?"
	}
	return ""
}

func (w *homesWorld) expectName(c *client.Client, user, want string) {
	w.t.Helper()
	w.expect(want, func() string {
		list, err := admin.Profiles.Call(w.soon(), c, admin.ProfilesArgs{Users: []string{user}, Fresh: true})
		switch {
		case len(list.Profiles) == 1:
			return list.Profiles[0].Name + staleMark(list.Profiles[0].Stale)
		case len(list.Unknown) == 1:
			return "unknown"
		}
		return fmt.Sprint("unavailable ", err)
	})
}

// regionsOf returns the region of each group that holds a room.
func (w *homesWorld) regionsOf(room string) (regions []string) {
	var all []uint32
	for _, r := range w.nodes {
		groups, _ := r.node.LivesIn("demo", room)
		all = append(all, groups...)
	}
	slices.Sort(all)
	for _, id := range slices.Compact(all) {
		g, _ := w.first().Directory().Group(id)
		regions = append(regions, g.Region)
	}
	return regions
}

// expectIn checks that each room exists once, in a region.
func (w *homesWorld) expectIn(region string, rooms ...string) {
	w.t.Helper()
	for _, room := range rooms {
		w.expect(fmt.Sprint(room, []string{region}), func() string { return fmt.Sprint(room, w.regionsOf(room)) })
	}
}
