package simcluster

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

// Outgrow makes the app store new homes in inboxes, as if it had filled the directory.
func (w *HomesWorld) Outgrow() {
	w.AwaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
	OK(w.T, w.First().Change(w.Soon(), "outgrow", directory.Change{SetHomes: directory.UserHomes{App: "demo", InInboxes: true}}))
	w.AwaitHome("nobody", "")
}

// ExpectHome waits until a user's home is ready, or removed.
func (w *HomesWorld) ExpectHome(user, home string) {
	w.T.Helper()
	w.Expect(fmt.Sprint(admin.UserHome{User: user, Home: home, Ready: home != ""}, nil), func() string {
		return fmt.Sprint(OperateOn(w.World, "fra-1", admin.ShowUserHome, admin.ShowUserHomeArgs{App: "demo", User: user}))
	})
}

// HomesWorld is a cloud node and the box of the site plant, at these indexes of World.Peers.
type HomesWorld struct {
	*World
	Clients []*client.Client
}

const ViaCloud, ViaBox = 0, 1

// WithHomesWorld runs a parallel test in a HomesWorld. prepare, if not nil, may change it before it starts.
func WithHomesWorld(t *testing.T, prepare func(*World), test func(*testing.T, *HomesWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &HomesWorld{World: NewWorld(t, "fra")}
		defer w.Close()
		if w.Survive = geo.SurviveNode; prepare != nil {
			prepare(w.World)
		}
		w.Start("fra-1")
		w.Say(w.SignIn(ViaCloud, edge.Claims{User: "kai"}), "plant/old", "older than the site")
		w.AddSite("plant", 1, "demo")
		test(t, w)
	})
}

func (w *HomesWorld) Close() {
	for _, c := range w.Clients {
		_ = c.Close()
	}
	w.Clients = nil
	w.StopAll()
}

// Soon returns a context for one request.
func (w *HomesWorld) Soon() context.Context {
	ctx, cancel := context.WithTimeout(w.T.Context(), 20*time.Second)
	w.T.Cleanup(cancel)
	return ctx
}

func (w *HomesWorld) SignIn(node int, claims edge.Claims) *client.Client {
	w.T.Helper()
	claims.Expires = time.Now().Add(time.Hour)
	token, err := edge.Mint(w.Key, claims)
	OK(w.T, err)
	return w.SignInWith(node, claims.User, token)
}

// SignInWith is SignIn with a given token.
func (w *HomesWorld) SignInWith(node int, user, token string) *client.Client {
	w.T.Helper()
	w.Next++
	host := fmt.Sprintf("10.0.%d.%d", node, 10+w.Next)
	tr := &quic.Transport{Conn: w.Net.Conn(host + ":9000")}
	w.T.Cleanup(func() { _ = tr.Close() })
	cfg := w.ClientConfig(w.Key, user, tr, func() string { return host }, node)
	cfg.Token = func(context.Context) (string, error) { return token, nil }
	c, err := client.Dial(w.T.Context(), cfg)
	OK(w.T, err)
	w.Clients = append(w.Clients, c)
	return c
}

func (w *HomesWorld) Acked(ack client.Ack, err error) client.Ack {
	w.T.Helper()
	OK(w.T, err)
	return ack
}

func (w *HomesWorld) Say(c *client.Client, room, text string) uint64 {
	w.T.Helper()
	return w.Acked(c.Room(room).Send(w.Soon(), text)).Seq
}

// Group creates a private room, whose members join by invitation.
func (w *HomesWorld) Group(room string, owner *client.Client, members ...*client.Client) {
	w.T.Helper()
	w.Acked(owner.Create(w.Soon(), room, client.AccessGroup))
	for _, m := range members {
		w.Acked(owner.Room(room).Invite(w.Soon(), m.User()))
		w.Acked(m.Room(room).Join(w.Soon()))
	}
}

func (w *HomesWorld) Rename(c *client.Client, name string) {
	w.T.Helper()
	if p, err := c.SetProfile(w.Soon(), "", client.ProfileUpdate{Name: &name}); err != nil || p.Name != name {
		w.T.Errorf("renaming %s: %+v, %v", c.User(), p, err)
	}
}

func (w *HomesWorld) SetHome(home string, users ...string) {
	w.T.Helper()
	_, err := OperateOn(w.World, "fra-1", admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: users, Home: home})
	OK(w.T, err)
}

// AwaitHome waits until all nodes know a user's home, and that the site is ready.
func (w *HomesWorld) AwaitHome(user, home string) {
	w.T.Helper()
	if s := w.First().Directory(); s.HomesInInboxes("demo") && s.UserHome("demo", user).At == 0 {
		w.ExpectHome(user, home)
		home = ""
	}
	w.AwaitDirectory("the home of "+user, func(*directory.State) bool {
		for _, r := range w.Nodes {
			if s := r.Node.Directory(); s.UserHome("demo", user).Region != home || !s.Delegated("demo", "plant") {
				return false
			}
		}
		return true
	})
}

func (w *HomesWorld) PowerCycle(node int) {
	w.Kill(w.Peers[node].ID, 0)
	w.Start(w.Peers[node].ID)
}

// Expect waits until get returns want.
func (w *HomesWorld) Expect(want string, get func() string) {
	w.T.Helper()
	got := get()
	for end := time.Now().Add(90 * time.Second); got != want && time.Now().Before(end); got = get() {
		time.Sleep(time.Second)
	}
	if got != want {
		w.T.Errorf("got  %s\nwant %s", got, want)
	}
}

// ExpectList checks the unread counts of a conversation list. A ? marks a stale entry.
func (w *HomesWorld) ExpectList(c *client.Client, want string) {
	w.T.Helper()
	w.Expect(want, func() string {
		list, _, err := c.Conversations(w.Soon(), 0)
		if err != nil {
			return err.Error()
		}
		var entries []string
		for _, e := range list {
			entries = append(entries, fmt.Sprintf("%s=%d%s", e.Room, e.Unread, StaleMark(e.Stale)))
		}
		slices.Sort(entries)
		return strings.Join(entries, " ")
	})
}

// StaleMark returns "?" if stale is true.
func StaleMark(stale bool) string {
	if stale {
		return "?"
	}
	return ""
}

func (w *HomesWorld) ExpectName(c *client.Client, user, want string) {
	w.T.Helper()
	w.Expect(want, func() string {
		list, err := admin.Profiles.Call(w.Soon(), c, admin.ProfilesArgs{Users: []string{user}, Fresh: true})
		switch {
		case len(list.Profiles) == 1:
			return list.Profiles[0].Name + StaleMark(list.Profiles[0].Stale)
		case len(list.Unknown) == 1:
			return "unknown"
		}
		return fmt.Sprint("unavailable ", err)
	})
}

// regionsOf returns the region of each group that holds a room.
func (w *HomesWorld) regionsOf(room string) (regions []string) {
	var all []uint32
	for _, r := range w.Nodes {
		groups, _ := r.Node.LivesIn("demo", room)
		all = append(all, groups...)
	}
	slices.Sort(all)
	for _, id := range slices.Compact(all) {
		g, _ := w.First().Directory().Group(id)
		regions = append(regions, g.Region)
	}
	return regions
}

// ExpectIn checks that each room exists once, in a region.
func (w *HomesWorld) ExpectIn(region string, rooms ...string) {
	w.T.Helper()
	for _, room := range rooms {
		w.Expect(fmt.Sprint(room, []string{region}), func() string { return fmt.Sprint(room, w.regionsOf(room)) })
	}
}
