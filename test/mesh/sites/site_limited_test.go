package sites_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestLimitedSiteServesItsUsers(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		defer w.ExpectNoRefusals()
		kai, pia, withKai, withOla := w.Kai, w.Pia, room.DirectID("kai", "pia"), room.DirectID("ola", "pia")
		early := w.Observe(t.Context(), pia, "lobby")
		w.Say(pia, withOla, "before your first sign-in")
		time.Sleep(5 * time.Second)
		ola := w.SignInAt(simcluster.ViaBox, "ola")
		w.Say(ola, "lobby", "my claim is on its way")
		w.AwaitHome("ola", "plant")
		w.ExpectSeen(early, "my claim is on its way")

		w.Group("office", kai, pia)
		w.Group("plant/line", pia, kai, ola)
		for _, name := range []string{"office", "plant/line", withKai} {
			atSite, inCloud := w.Observe(t.Context(), pia, name), w.Observe(t.Context(), kai, name)
			w.Say(pia, name, "gasket")
			w.Acked(pia.Room(name).React(w.Soon(), w.Say(kai, name, "ordered"), "👍"))
			w.ExpectSeen(atSite, "ordered")
			w.ExpectSeen(inCloud, "gasket")
			w.ExpectTexts(pia, name, "gasket", "ordered")
			_, _, err := pia.Members(w.Soon(), name, "")
			ok(t, err)
			_, err = pia.Readers(w.Soon(), name)
			ok(t, err)
		}
		w.ExpectIn("plant", withKai, withOla, "inbox/ola", "plant/line")
		w.ExpectList(pia, withKai+"=1 "+withOla+"=0 office=1 plant/line=1")
		w.ExpectList(kai, withKai+"=1 office=1 plant/line=1")
		for _, c := range []*client.Client{pia, kai} {
			if page, err := admin.SearchMessages.Call(w.Soon(), c, admin.SearchMessagesArgs{Query: "gasket"}); err != nil || len(page.Hits) != 3 {
				t.Errorf("the search of %s: %+v, %v", c.User(), page, err)
			}
		}
		w.ExpectProfiles()
		for _, name := range []string{"office", "plant/line"} {
			for _, from := range []*client.Client{pia, kai, pia} {
				f, _ := w.SendLabeled(from, name, name[:5]+from.User())
				w.ExpectFile(pia, name, f)
				w.ExpectFile(kai, name, f)
			}
		}
		ok(t, pia.Block(w.Soon(), "", "kai"))
		ok(t, pia.Unblock(w.Soon(), "", "kai"))
		_, err := admin.AddReport.Call(w.Soon(), pia, admin.AddReportArgs{Room: "lobby", Seq: 1, Reason: "spam"})
		ok(t, err)
		w.Group("plant/brief", pia, kai)
		w.Acked(pia.Publish(w.Soon(), client.Message{Room: "plant/brief", Kind: client.KindDelete}))
		time.Sleep(2 * time.Minute)
	})
}

func TestLimitedSiteThroughACut(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		defer w.ExpectNoRefusals()
		w.Group("office", w.Kai, w.Pia)
		w.Group("board", w.Kai, w.Pia)
		w.Group("plant/line", w.Pia, w.Kai)
		w.Say(w.Kai, "office", "before")
		w.ExpectTexts(w.Pia, "office", "before")
		office, board := w.Observe(t.Context(), w.Pia, "office"), w.Observe(t.Context(), w.Pia, "board")
		time.Sleep(15 * time.Second)

		w.CutSite("plant")
		time.Sleep(time.Minute)
		w.Say(w.Pia, "plant/line", "offline")
		w.ExpectTexts(w.Pia, "office", "before")
		w.Acked(w.Pia.Publish(w.Soon(), client.Message{Room: "office", Content: "queued", Level: client.LevelAccepted}))
		w.Acked(w.SignInAt(simcluster.ViaBox, "ola").Publish(w.Soon(), client.Message{Room: "lobby", Content: "new here", Level: client.LevelAccepted}))
		w.Acked(w.Kai.Room("board").Kick(w.Soon(), "pia"))
		w.Say(w.Kai, "board", "confidential")

		w.Net.Heal()
		w.AwaitHome("ola", "plant")
		w.ExpectTexts(w.Kai, "office", "before", "queued")
		w.ExpectTexts(w.Kai, "lobby", "new here")
		w.ExpectTexts(w.Kai, "plant/line", "offline")
		w.Say(w.Kai, "office", "after")
		w.ExpectSeen(office, "after")
		if got := fmt.Sprint(board.Events(t), w.Nodes[w.Peers[simcluster.ViaBox].ID].Node.ContentsOf(t, room.ID{App: "demo", Room: "board"})); strings.Contains(got, "confidential") {
			t.Errorf("the site has read %s", got)
		}
	})
}

// The site's own node subscribes, so that no check of a user's session hides what reaches it.
func TestLimitedSiteLosesARoomWithItsLastUser(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		ola, office := w.SignInAt(simcluster.ViaBox, "ola"), w.Kai.Room("office")
		w.AwaitHome("ola", "plant")
		w.Group("office", w.Kai)
		w.Acked(office.SetHistoryVisibility(w.Soon(), client.HistoryJoined))
		w.Say(w.Kai, "office", "secret: before")
		join := func(c *client.Client) {
			w.Acked(office.Invite(w.Soon(), c.User()))
			w.Acked(c.Room("office").Join(w.Soon()))
		}
		join(w.Pia)
		join(ola)
		received := w.SubscribeAtBox("office")
		expect := func(text string) {
			t.Helper()
			time.Sleep(time.Second)
			w.Say(w.Kai, "office", text)
			time.Sleep(time.Second)
			if got := received(); strings.Contains(got, text) == strings.HasPrefix(text, "secret") || strings.Contains(got, "secret") {
				t.Errorf("after %q, the site has received %q", text, got)
			}
		}
		expect("for both")
		w.Acked(office.Kick(w.Soon(), "pia"))
		expect("for ola")
		w.Acked(office.Kick(w.Soon(), "ola"))
		expect("secret: for neither")
		join(w.Pia)
		expect("for pia")
		w.SetHome("fra", "pia")
		time.Sleep(11 * time.Second)
		expect("secret: pia has moved away")
	})
}

func TestLimitedSiteKeyAndClaims(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		ship := w.PeerIndex(w.AddLimitedSite("ship"))
		sam, key := w.SignInAt(ship, "sam"), w.KeyAt(simcluster.ViaBox)
		w.AwaitHome("sam", "ship")
		w.Group("ship/deck", sam, w.Pia)
		w.Say(w.Pia, "ship/deck", "ahoy")
		w.ExpectTexts(w.Pia, "ship/deck", "ahoy")
		w.ExpectList(sam, "ship/deck=1")

		w.SignInAt(simcluster.ViaBox, "sam")
		w.SignInAt(simcluster.ViaBox, "kai")
		w.SignInWith(key, simcluster.ViaCloud, edge.Claims{User: "pia", Home: "ship"})
		time.Sleep(30 * time.Second)
		for user, want := range map[string]string{"kai": "", "sam": "ship", "pia": "plant"} {
			w.ExpectHome(user, want)
		}
		expectKey := func(user string, node, want int) {
			t.Helper()
			if got := w.StatusFor(key, edge.Claims{User: user}, node, "GetProfiles", `{"users":["kai"]}`); got != want {
				t.Errorf("the site's key for %s through node %d: status %d, want %d", user, node, got, want)
			}
		}
		expectKey("pia", simcluster.ViaCloud, http.StatusOK)
		for _, user := range []string{"kai", "sam", "nobody"} {
			expectKey(user, simcluster.ViaCloud, http.StatusUnauthorized)
		}
		expectKey("pia", ship, http.StatusUnauthorized)
		if _, err := w.SignInWith(key, simcluster.ViaCloud, edge.Claims{User: "pia", ActAs: "*"}).Publish(w.Soon(), client.Message{Room: "lobby", Content: "x", ActAs: "kai"}); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("acting as kai with the site's key: %v", err)
		}

		w.SignInAt(simcluster.ViaBox, "ola")
		w.AwaitHome("ola", "plant")
		moved, stays := w.SignInWith(key, simcluster.ViaCloud, edge.Claims{User: "ola"}), w.SignInWith(key, simcluster.ViaCloud, edge.Claims{User: "pia"})
		f, _ := w.SendLabeled(stays, "lobby", "drawing")
		w.ExpectFile(stays, "lobby", f)
		w.SetHome("fra", "ola")
		time.Sleep(11 * time.Second)
		if _, err := moved.Room("lobby").Send(w.Soon(), "x"); err == nil {
			t.Error("the session of a user who has left the site goes on")
		}
		removed, err := simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		if err != nil || strings.Contains(fmt.Sprint(removed.Exposed), "keys delete") || len(w.First().Directory().StolenKeys("demo")) > 0 {
			t.Errorf("the removal reports %v, %v", removed.Exposed, err)
		}
		time.Sleep(2 * time.Second)
		if _, err := stays.Room("lobby").Send(w.Soon(), "x"); err == nil {
			t.Error("a session with the key of the removed site goes on")
		}
		expectKey("pia", simcluster.ViaCloud, http.StatusUnauthorized)
	})
}

func TestLimitedSiteMovesRooms(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		direct := room.DirectID("kai", "pia")
		w.Group("plant/line", w.Pia)
		w.Say(w.Pia, "plant/line", "first")
		w.Say(w.Pia, direct, "hello")
		seen := w.Observe(t.Context(), w.Pia, "plant/line")
		for _, region := range []string{"fra", "plant"} {
			w.MoveDemoRoom("plant/line", region)
			w.ExpectIn(region, "plant/line")
			w.Say(w.Pia, "plant/line", "in "+region)
			w.ExpectSeen(seen, "in "+region)
		}
		w.SetHome("fra", "pia")
		w.ExpectIn("fra", direct, "inbox/pia")
		w.ExpectTexts(w.Kai, direct, "hello")
		w.ExpectNoRefusals()

		w.Say(w.Kai, "office", "stays")
		expectRefusal(w.World, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: "office", Region: "plant"}, "stores only plant/*")
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
		ok(t, err)
		w.AwaitDirectory("the removal", func(s *directory.State) bool { site, _ := s.Site("plant"); return site.Removed != 0 })
		w.ExpectTexts(w.SignIn(simcluster.ViaCloud, edge.Claims{User: "pia"}), "plant/line", "first", "in fra", "in plant")
	})
}

func TestRestoreEndsTheKeyOfALimitedSite(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.RunLimitedSite(t, false, func(t *testing.T, old *simcluster.LimitedWorld) {
		old.Say(old.Pia, room.DirectID("kai", "pia"), "saved")
		m, key := old.MustBackUp(archive), old.KeyAt(simcluster.ViaBox)
		old.Close()

		w := &simcluster.LimitedWorld{HomesWorld: &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		w.AddLimitedSite("plant")
		w.MustRestore(archive, m, backup.RestoreOptions{})
		w.AwaitHome("pia", "plant")
		w.ExpectTexts(w.SignInAt(simcluster.ViaBox, "pia"), room.DirectID("kai", "pia"), "saved")
		for node := range 2 {
			if got := w.StatusFor(key, edge.Claims{User: "pia"}, node, "GetProfiles", `{"users":["kai"]}`); got != http.StatusUnauthorized {
				t.Errorf("the old key through node %d: status %d", node, got)
			}
		}
	})
}

func TestUnclaimedUserStallsNoRoom(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		w.Say(w.Kai, "lobby", "first")
		stranger := w.SignInWith(w.KeyAt(simcluster.ViaBox), simcluster.ViaBox, edge.Claims{User: "stranger"})
		w.Acked(stranger.Publish(w.Soon(), client.Message{Room: "lobby", Content: "unclaimed", Level: client.LevelAccepted}))
		w.Acked(w.Pia.Publish(w.Soon(), client.Message{Room: "lobby", Content: "second", Level: client.LevelAccepted}))
		w.ExpectTexts(w.Kai, "lobby", "first", "second")
	})
}
