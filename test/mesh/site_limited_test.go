package mesh_test

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// limitedWorld has a cloud node with the user kai, and the limited site plant with the user pia.
type limitedWorld struct {
	*homesWorld
	logs     syncBuffer
	kai, pia *client.Client
}

// withLimitedSite runs a test for both places in which homes are stored.
func withLimitedSite(t *testing.T, test func(*testing.T, *limitedWorld)) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { runLimitedSite(t, false, test) })
	t.Run("inboxes", func(t *testing.T) { runLimitedSite(t, true, test) })
}

func runLimitedSite(t *testing.T, outgrown bool, test func(*testing.T, *limitedWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &limitedWorld{homesWorld: &homesWorld{world: newWorld(t, "fra")}}
		defer w.close()
		w.survive, w.log = geo.SurviveNode, slog.NewTextHandler(&w.logs, nil)
		w.start("fra-1")
		w.kai = w.signIn(viaCloud, edge.Claims{User: "kai"})
		w.rename(w.kai, "Kai")
		w.addLimitedSite("plant")
		if outgrown {
			w.outgrow()
		}
		w.pia = w.signInAt(viaBox, "pia")
		w.awaitHome("pia", "plant")
		test(t, w)
	})
}

func (w *world) addLimitedSite(name string) string {
	w.awaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
	args := w.siteArgs(name, 1, "demo")
	args.Options.Limited = true
	return w.addSiteWith(args)[0]
}

// keyAt returns the key with which "apps chat-link" signs on a node.
func (w *world) keyAt(node int) edge.Key {
	app, _ := w.nodes[w.peers[node].ID].node.Directory().App("demo")
	return edge.Key{App: app.Name, ID: app.Keys[0].ID, Secret: app.Keys[0].Secret}
}

func (w *limitedWorld) signInWith(key edge.Key, node int, claims edge.Claims) *client.Client {
	defer func(usual edge.Key) { w.key = usual }(w.key)
	w.key = key
	return w.signIn(node, claims)
}

// signInAt opens a chat link of a site.
func (w *limitedWorld) signInAt(node int, user string) *client.Client {
	return w.signInWith(w.keyAt(node), node, edge.Claims{User: user, Home: w.peers[node].Region})
}

// statusFor returns the HTTP status with which a node answers a token.
func (w *world) statusFor(key edge.Key, claims edge.Claims, node int, method, body string) int {
	api := w.backend(key, claims, node)
	defer api.http.CloseIdleConnections()
	response, err := api.http.Post(api.url+"/"+string(apiSchema()[method].Parent().FullName())+"/"+method, "application/json", strings.NewReader(body))
	ok(w.t, err)
	defer response.Body.Close()
	return response.StatusCode
}

func (w *limitedWorld) expectTexts(c *client.Client, name string, want ...string) {
	w.t.Helper()
	w.expect(fmt.Sprint(name, want), func() string {
		page, err := c.History(w.soon(), name, 0, 100)
		if err != nil {
			return err.Error()
		}
		var texts []string
		for _, e := range page.Events {
			if e.Content != "" {
				texts = append(texts, e.Content)
			}
		}
		return fmt.Sprint(name, texts)
	})
}

func (w *limitedWorld) expectSeen(o *observer, text string) {
	w.t.Helper()
	w.expect(text, func() string {
		if all := strings.Join(o.events(w.t), "\n"); !strings.Contains(all, text) {
			return all
		}
		return text
	})
}

func (w *limitedWorld) expectNoRefusals() {
	for _, line := range regexp.MustCompile(`.*(request of a site|not trusted|invalid answer).*`).FindAllString(w.logs.take(), 10) {
		w.t.Error(line)
	}
}

func TestLimitedSiteServesItsUsers(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		defer w.expectNoRefusals()
		kai, pia, withKai, withOla := w.kai, w.pia, room.DirectID("kai", "pia"), room.DirectID("ola", "pia")
		early := w.observe(t.Context(), pia, "lobby")
		w.say(pia, withOla, "before your first sign-in")
		time.Sleep(5 * time.Second)
		ola := w.signInAt(viaBox, "ola")
		w.say(ola, "lobby", "my claim is on its way")
		w.awaitHome("ola", "plant")
		w.expectSeen(early, "my claim is on its way")

		w.group("office", kai, pia)
		w.group("plant/line", pia, kai, ola)
		for _, name := range []string{"office", "plant/line", withKai} {
			atSite, inCloud := w.observe(t.Context(), pia, name), w.observe(t.Context(), kai, name)
			w.say(pia, name, "gasket")
			w.acked(pia.Room(name).React(w.soon(), w.say(kai, name, "ordered"), "👍"))
			w.expectSeen(atSite, "ordered")
			w.expectSeen(inCloud, "gasket")
			w.expectTexts(pia, name, "gasket", "ordered")
			_, _, err := pia.Members(w.soon(), name, "")
			ok(t, err)
			_, err = pia.Readers(w.soon(), name)
			ok(t, err)
		}
		w.expectIn("plant", withKai, withOla, "inbox/ola", "plant/line")
		w.expectList(pia, withKai+"=1 "+withOla+"=0 office=1 plant/line=1")
		w.expectList(kai, withKai+"=1 office=1 plant/line=1")
		for _, c := range []*client.Client{pia, kai} {
			if page, err := admin.SearchMessages.Call(w.soon(), c, admin.SearchMessagesArgs{Query: "gasket"}); err != nil || len(page.Hits) != 3 {
				t.Errorf("the search of %s: %+v, %v", c.User(), page, err)
			}
		}
		w.expectProfiles()
		for _, name := range []string{"office", "plant/line"} {
			for _, from := range []*client.Client{pia, kai, pia} {
				f, _ := w.sendLabeled(from, name, name[:5]+from.User())
				w.expectFile(pia, name, f)
				w.expectFile(kai, name, f)
			}
		}
		ok(t, pia.Block(w.soon(), "", "kai"))
		ok(t, pia.Unblock(w.soon(), "", "kai"))
		_, err := admin.AddReport.Call(w.soon(), pia, admin.AddReportArgs{Room: "lobby", Seq: 1, Reason: "spam"})
		ok(t, err)
		w.group("plant/brief", pia, kai)
		w.acked(pia.Publish(w.soon(), client.Message{Room: "plant/brief", Kind: client.KindDelete}))
		time.Sleep(2 * time.Minute)
	})
}

func (w *limitedWorld) expectProfiles() {
	w.rename(w.pia, "Pia")
	w.expectName(w.kai, "pia", "Pia")
	w.expectName(w.pia, "kai", "Kai")
	var picture bytes.Buffer
	ok(w.t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))))
	for _, c := range []*client.Client{w.kai, w.pia} {
		p, err := c.SetAvatar(w.soon(), "", bytes.NewReader(picture.Bytes()))
		ok(w.t, err)
		w.expectURLStatus("the avatar of "+c.User(), viaCloud, http.StatusOK, p.Avatar)
		w.expectURLStatus("the avatar of "+c.User(), viaBox, http.StatusOK, p.Avatar)
	}
}

func TestLimitedSiteThroughACut(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		defer w.expectNoRefusals()
		w.group("office", w.kai, w.pia)
		w.group("board", w.kai, w.pia)
		w.group("plant/line", w.pia, w.kai)
		w.say(w.kai, "office", "before")
		w.expectTexts(w.pia, "office", "before")
		office, board := w.observe(t.Context(), w.pia, "office"), w.observe(t.Context(), w.pia, "board")
		time.Sleep(15 * time.Second)

		w.cutSite("plant")
		time.Sleep(time.Minute)
		w.say(w.pia, "plant/line", "offline")
		w.expectTexts(w.pia, "office", "before")
		w.acked(w.pia.Publish(w.soon(), client.Message{Room: "office", Content: "queued", Level: client.LevelAccepted}))
		w.acked(w.signInAt(viaBox, "ola").Publish(w.soon(), client.Message{Room: "lobby", Content: "new here", Level: client.LevelAccepted}))
		w.acked(w.kai.Room("board").Kick(w.soon(), "pia"))
		w.say(w.kai, "board", "confidential")

		w.net.Heal()
		w.awaitHome("ola", "plant")
		w.expectTexts(w.kai, "office", "before", "queued")
		w.expectTexts(w.kai, "lobby", "new here")
		w.expectTexts(w.kai, "plant/line", "offline")
		w.say(w.kai, "office", "after")
		w.expectSeen(office, "after")
		if got := fmt.Sprint(board.events(t), w.nodes[w.peers[viaBox].ID].node.ContentsOf(t, room.ID{App: "demo", Room: "board"})); strings.Contains(got, "confidential") {
			t.Errorf("the site has read %s", got)
		}
	})
}

// The site's own node subscribes, so that no check of a user's session hides what reaches it.
func TestLimitedSiteLosesARoomWithItsLastUser(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		ola, office := w.signInAt(viaBox, "ola"), w.kai.Room("office")
		w.awaitHome("ola", "plant")
		w.group("office", w.kai)
		w.acked(office.SetHistoryVisibility(w.soon(), client.HistoryJoined))
		w.say(w.kai, "office", "secret: before")
		join := func(c *client.Client) {
			w.acked(office.Invite(w.soon(), c.User()))
			w.acked(c.Room("office").Join(w.soon()))
		}
		join(w.pia)
		join(ola)
		received := w.subscribeAtBox("office")
		expect := func(text string) {
			t.Helper()
			time.Sleep(time.Second)
			w.say(w.kai, "office", text)
			time.Sleep(time.Second)
			if got := received(); strings.Contains(got, text) == strings.HasPrefix(text, "secret") || strings.Contains(got, "secret") {
				t.Errorf("after %q, the site has received %q", text, got)
			}
		}
		expect("for both")
		w.acked(office.Kick(w.soon(), "pia"))
		expect("for ola")
		w.acked(office.Kick(w.soon(), "ola"))
		expect("secret: for neither")
		join(w.pia)
		expect("for pia")
		w.setHome("fra", "pia")
		time.Sleep(11 * time.Second)
		expect("secret: pia has moved away")
	})
}

// subscribeAtBox follows a room from its start, and returns a function that gives all texts so far.
func (w *limitedWorld) subscribeAtBox(name string) func() string {
	var texts syncBuffer
	hub, all := w.nodes[w.peers[viaBox].ID].node.parts.Hub, ""
	go func() {
		for ctx := w.t.Context(); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			r, err := hub.Follow(room.ID{App: "demo", Room: name}, 0)
			if err != nil {
				continue
			}
			for err == nil {
				var events [][]byte
				events, err = r.Next(ctx)
				_, _ = texts.Write(slices.Concat(events...))
			}
			r.Close()
		}
	}()
	return func() string { all += texts.take(); return all }
}

func TestLimitedSiteKeyAndClaims(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		ship := w.peerIndex(w.addLimitedSite("ship"))
		sam, key := w.signInAt(ship, "sam"), w.keyAt(viaBox)
		w.awaitHome("sam", "ship")
		w.group("ship/deck", sam, w.pia)
		w.say(w.pia, "ship/deck", "ahoy")
		w.expectTexts(w.pia, "ship/deck", "ahoy")
		w.expectList(sam, "ship/deck=1")

		w.signInAt(viaBox, "sam")
		w.signInAt(viaBox, "kai")
		w.signInWith(key, viaCloud, edge.Claims{User: "pia", Home: "ship"})
		time.Sleep(30 * time.Second)
		for user, want := range map[string]string{"kai": "", "sam": "ship", "pia": "plant"} {
			w.expectHome(user, want)
		}
		expectKey := func(user string, node, want int) {
			t.Helper()
			if got := w.statusFor(key, edge.Claims{User: user}, node, "GetProfiles", `{"users":["kai"]}`); got != want {
				t.Errorf("the site's key for %s through node %d: status %d, want %d", user, node, got, want)
			}
		}
		expectKey("pia", viaCloud, http.StatusOK)
		for _, user := range []string{"kai", "sam", "nobody"} {
			expectKey(user, viaCloud, http.StatusUnauthorized)
		}
		expectKey("pia", ship, http.StatusUnauthorized)
		if _, err := w.signInWith(key, viaCloud, edge.Claims{User: "pia", ActAs: "*"}).Publish(w.soon(), client.Message{Room: "lobby", Content: "x", ActAs: "kai"}); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("acting as kai with the site's key: %v", err)
		}

		w.signInAt(viaBox, "ola")
		w.awaitHome("ola", "plant")
		moved, stays := w.signInWith(key, viaCloud, edge.Claims{User: "ola"}), w.signInWith(key, viaCloud, edge.Claims{User: "pia"})
		f, _ := w.sendLabeled(stays, "lobby", "drawing")
		w.expectFile(stays, "lobby", f)
		w.setHome("fra", "ola")
		time.Sleep(11 * time.Second)
		if _, err := moved.Room("lobby").Send(w.soon(), "x"); err == nil {
			t.Error("the session of a user who has left the site goes on")
		}
		removed, err := operateOn(w.world, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		if err != nil || strings.Contains(fmt.Sprint(removed.Exposed), "keys delete") || len(w.first().Directory().StolenKeys("demo")) > 0 {
			t.Errorf("the removal reports %v, %v", removed.Exposed, err)
		}
		time.Sleep(2 * time.Second)
		if _, err := stays.Room("lobby").Send(w.soon(), "x"); err == nil {
			t.Error("a session with the key of the removed site goes on")
		}
		expectKey("pia", viaCloud, http.StatusUnauthorized)
	})
}

func TestLimitedSiteMovesRooms(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		direct := room.DirectID("kai", "pia")
		w.group("plant/line", w.pia)
		w.say(w.pia, "plant/line", "first")
		w.say(w.pia, direct, "hello")
		seen := w.observe(t.Context(), w.pia, "plant/line")
		for _, region := range []string{"fra", "plant"} {
			w.moveDemoRoom("plant/line", region)
			w.expectIn(region, "plant/line")
			w.say(w.pia, "plant/line", "in "+region)
			w.expectSeen(seen, "in "+region)
		}
		w.setHome("fra", "pia")
		w.expectIn("fra", direct, "inbox/pia")
		w.expectTexts(w.kai, direct, "hello")
		w.expectNoRefusals()

		w.say(w.kai, "office", "stays")
		expectRefusal(w.world, admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: "office", Region: "plant"}, "stores only plant/*")
		_, err := operateOn(w.world, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
		ok(t, err)
		w.awaitDirectory("the removal", func(s *directory.State) bool { site, _ := s.Site("plant"); return site.Removed != 0 })
		w.expectTexts(w.signIn(viaCloud, edge.Claims{User: "pia"}), "plant/line", "first", "in fra", "in plant")
	})
}

func TestRestoreEndsTheKeyOfALimitedSite(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	runLimitedSite(t, false, func(t *testing.T, old *limitedWorld) {
		old.say(old.pia, room.DirectID("kai", "pia"), "saved")
		m, key := old.mustBackUp(archive), old.keyAt(viaBox)
		old.close()

		w := &limitedWorld{homesWorld: &homesWorld{world: newWorld(t, "fra")}}
		defer w.close()
		w.survive = geo.SurviveNode
		w.start("fra-1")
		w.addLimitedSite("plant")
		w.mustRestore(archive, m, backup.RestoreOptions{})
		w.awaitHome("pia", "plant")
		w.expectTexts(w.signInAt(viaBox, "pia"), room.DirectID("kai", "pia"), "saved")
		for node := range 2 {
			if got := w.statusFor(key, edge.Claims{User: "pia"}, node, "GetProfiles", `{"users":["kai"]}`); got != http.StatusUnauthorized {
				t.Errorf("the old key through node %d: status %d", node, got)
			}
		}
	})
}

func TestUnclaimedUserStallsNoRoom(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) {
		w.say(w.kai, "lobby", "first")
		stranger := w.signInWith(w.keyAt(viaBox), viaBox, edge.Claims{User: "stranger"})
		w.acked(stranger.Publish(w.soon(), client.Message{Room: "lobby", Content: "unclaimed", Level: client.LevelAccepted}))
		w.acked(w.pia.Publish(w.soon(), client.Message{Room: "lobby", Content: "second", Level: client.LevelAccepted}))
		w.expectTexts(w.kai, "lobby", "first", "second")
	})
}
