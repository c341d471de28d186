package sites_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// privateText is in everything that the limited site must not read.
const privateText = "confidential"

// limitedTrust sends requests with the certificate of the limited site plant, to the cloud and to the
// site ship of the same app. The user u, whom targetRoom.aim names, belongs to ship.
type limitedTrust struct {
	*simcluster.LimitedWorld
	trust *trustWorld
	ship  string
}

// ask returns the answer of a node as text, and fails the test if that has private content.
func (w *limitedTrust) ask(node, what string, f *wire.Frame) (string, error) {
	w.T.Helper()
	answer, err := w.trust.box.AskPeer(w.Soon(), node, f, false)
	text := fmt.Sprint(answer, err)
	if entries, _ := peerop.DeriveEntries.Decode(answer.GetAnswer().GetJson()); f.GetQuery().GetWhat() == peerop.DeriveEntries.Name {
		for _, e := range entries {
			text += fmt.Sprintf("%+v %q", e.Entry, e.Updates)
		}
	}
	if strings.Contains(text, privateText) {
		w.T.Errorf("%s at %s reveals %s", what, node, text)
	}
	return text, err
}

func (w *limitedTrust) refuses(node, what string, f *wire.Frame) {
	w.T.Helper()
	if text, err := w.ask(node, what, f); !untrusted(err) {
		w.T.Errorf("%s at %s: %s", what, node, text)
	}
}

// aimAs is targetRoom.aim for the requests that name a user.
func aimAs(user string, target targetRoom, v reflect.Value) {
	target.aim("", v)
	var set func(name string, v reflect.Value)
	set = func(name string, v reflect.Value) {
		switch {
		case !v.CanSet():
		case v.Kind() == reflect.String && slices.Contains([]string{"User", "Users", "Reader", "ActAs", "Others"}, name):
			v.SetString(user)
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				set(v.Type().Field(i).Name, v.Field(i))
			}
		case v.Kind() == reflect.Pointer && !v.IsNil():
			set(name, v.Elem())
		case v.Kind() == reflect.Slice && v.Len() > 0:
			set(name, v.Index(0))
		}
	}
	set("", v)
}

func (w *limitedTrust) tryOperations(node string, target targetRoom) {
	// These name neither a room nor a user, or give what is checked separately.
	open := []string{
		peerop.Node.Name, peerop.Level.Name, peerop.Sign.Name, peerop.SiteDirectory.Name, peerop.Keyring.Name, peerop.AwaitChanges.Name,
		peerop.Leader.Name, peerop.Spread.Name, peerop.ReportUserUse.Name, peerop.ReportDemand.Name,
		peerop.HomeOfUser.Name, peerop.ClaimUsers.Name, peerop.FileRooms.Name, peerop.RevocationPage.Name,
		peerop.HasLogin.Name, peerop.StartLogin.Name, peerop.FinishLogin.Name, peerop.BindLogin.Name, peerop.RefreshLogin.Name,
	}
	for _, spec := range admin.Specs() {
		if spec.Permission.Node == admin.ReachNone {
			w.refuses(node, spec.Name, simcluster.QueryFrame(&wire.Query{What: spec.Name, App: target.App}))
			continue
		}
		for _, user := range []string{"u", "", "pia"} { // the site's own user must not open the room either
			q, err := w.trust.cloud.Request(spec.Name, func(args any) { aimAs(user, target, reflect.ValueOf(args).Elem()) })
			ok(w.T, err)
			switch {
			case spec.Name == peerop.AwaitChanges.Name:
			case user == "pia" || slices.Contains(open, spec.Name):
				_, _ = w.ask(node, spec.Name, simcluster.QueryFrame(q))
			default:
				w.refuses(node, spec.Name+" as "+user, simcluster.QueryFrame(q))
			}
		}
	}
	entry := peerop.Entry{Conversation: room.Conversation{Room: target.Room, Role: room.Owner, Epoch: 1}}
	for _, catchUp := range []uint32{0, 100} {
		args := peerop.DeriveEntriesArgs{App: target.App, Group: target.group, Entries: []*peerop.StoredEntry{{User: "pia", Entry: entry, CatchUp: catchUp}}}
		_, _ = w.ask(node, "an invented inbox entry", simcluster.QueryFrame(peerop.DeriveEntries.Query(args)))
	}
	for reader, allowed := range map[string]bool{"pia": true, "u": false, "": false} {
		search := peerop.SearchRequest{App: target.App, Group: target.group, Region: "plant", Reader: reader, Query: privateText, Limit: 10, List: peerop.SearchAllRooms}
		if text, err := w.ask(node, "a search", simcluster.QueryFrame(peerop.SearchGroup.Query(peerop.SearchGroupArgs{Request: search}))); untrusted(err) == allowed || strings.Contains(text, "seq") {
			w.T.Errorf("a search as %q: %s", reader, text)
		}
	}
}

func (w *limitedTrust) tryFrames(node string, target targetRoom) {
	eachBody(new(wire.Frame), func(name string, f *wire.Frame, body any) {
		// A read is answered as for an outsider, and signals have no answer.
		if !slices.Contains([]string{"ping", "compression", "unfollow", "history", "follow", "aggregate"}, name) {
			aimAs("u", target, reflect.ValueOf(body).Elem())
			w.refuses(node, "the frame "+name, f)
		}
	})
	for _, user := range []string{"", "u", "pia"} {
		for _, h := range []*wire.History{
			{}, {Folded: true}, {Entries: true}, {Limit: 1 << 31, Conversation: &wire.Conversation{Room: "ship/deck"}},
			{Records: &wire.Records{Collection: room.RecordBlocks}}, {Records: &wire.Records{Collection: room.RecordProfile}},
		} {
			h.App, h.Room, h.Group, h.User = target.App, target.Room, &target.group, user
			if text, err := w.ask(node, fmt.Sprint(h), &wire.Frame{Body: &wire.Frame_History{History: h}}); err != nil {
				w.T.Errorf("reading %v: %s", h, text)
			}
		}
	}
	w.refuses(node, "a read without a group", &wire.Frame{Body: &wire.Frame_History{History: &wire.History{App: target.App, Room: target.Room}}})
	s, err := w.trust.box.OpenStream(w.Soon(), node, mesh.StreamRelay)
	ok(w.T, err)
	defer s.Close()
	_, err = s.Write(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Follow{Follow: &wire.Follow{App: target.App, Room: target.Room}}}))
	ok(w.T, err)
	ok(w.T, s.SetReadDeadline(time.Now().Add(time.Second)))
	frames := wire.NewReader(s, wire.NodeFrame)
	if f, err := frames.Frame(); f.GetFollowed() == nil {
		w.T.Errorf("subscribing to %s: %v, %v", target.Room, f, err)
	}
	if f, err := frames.Frame(); err == nil {
		w.T.Errorf("a subscription to %s gets %v", target.Room, f)
	}
}

func (w *limitedTrust) tryCommands(node string, target targetRoom) {
	call := room.Command{ID: target.ID, User: "pia", ClientMsgID: "x", Kind: room.Message, Detail: &room.Detail{Key: room.CallStarted}}
	w.refuses(node, "the message of a call", proposalFrame(target.group, call.Append(nil)))
	for kind := range room.Reseal + 1 {
		for _, c := range []room.Command{{User: "u"}, {User: "pia", Rank: room.Owner}} {
			c.ID, c.Kind, c.ClientMsgID = target.ID, kind, "x"
			if kind == room.News {
				c.Detail = &room.Detail{Conversation: &room.Conversation{Room: "ship/deck"}}
			}
			if kind != room.Claim {
				w.refuses(node, fmt.Sprintf("%v as %s in %s", kind, c.User, target.Room), proposalFrame(target.group, c.Append(nil)))
			}
		}
	}
}

func (w *limitedTrust) tryChanges() {
	for _, c := range []directory.Change{
		{SetHomes: directory.UserHomes{App: "demo", Force: true, Homes: []directory.UserHome{directory.NewUserHome("u", "plant", 1<<50)}}},
		{Expel: directory.Expel("demo", "u", 1, 2)},
		{SetApp: directory.AppSettings{App: "demo", Settings: directory.Settings{Guests: true}}},
		{PutHook: directory.AppHook{App: "demo", Hook: directory.Hook{Name: "h", Kind: directory.Webhook, URL: "https://example.com"}}},
		{MoveRoom: directory.Exception{App: "demo", Room: "inbox/u", Group: w.trust.siteGroup}},
	} {
		text := directory.Encode(c)
		w.refuses("fra-1", string(text), simcluster.QueryFrame(peerop.SiteChange.Query(peerop.SiteChangeArgs{ID: "1", User: "u", Change: text})))
	}
}

// tryFiles asks for every object of the cloud, which has only the files of private rooms.
func (w *limitedTrust) tryFiles(f client.File) {
	ref := fmt.Sprintf(`{"app":"demo","room":"ship/deck","file":%q}`, f.ID)
	requests := map[string]string{"POST /copies/v1/fetch": ref, "POST /copies/v1/verify": ref, "POST /copies/v1/waiting": ref}
	ok(w.T, filepath.WalkDir(w.FilesFolder("fra-1"), func(path string, d fs.DirEntry, err error) error {
		if name, _ := filepath.Rel(w.FilesFolder("fra-1"), path); err == nil && !d.IsDir() {
			requests["GET /objects/"+name] = ""
			for _, claimed := range []string{"ship/deck", "plant/line"} {
				requests["GET /objects/"+name+"?"+url.Values{"app": {"demo"}, "room": {claimed}, "file": {f.ID}, "pieces": {"0"}}.Encode()] = ""
			}
		}
		return err
	}))
	if len(requests) < 9 {
		w.T.Fatalf("the cloud has no copy of the file: %v", requests)
	}
	for request, body := range requests {
		s := w.trust.send(mesh.StreamFiles, fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: n\r\nContent-Length: %d\r\n\r\n%s", request, len(body), body))
		response, err := http.ReadResponse(bufio.NewReader(s), nil)
		ok(w.T, err)
		if text, _ := io.ReadAll(response.Body); !strings.Contains(string(text), "trusted only with") {
			w.T.Errorf("%s: %s %.100s", request, response.Status, text)
		}
		_ = s.Close()
	}
	if text, _ := w.ask("fra-1", "a file's rooms", simcluster.QueryFrame(peerop.FileRooms.Query(peerop.LocateFileArgs{App: "demo", FileID: f.ID}))); strings.Contains(text, "deck") {
		w.T.Errorf("the file's rooms: %s", text)
	}
}

// plantRooms writes other people's rooms into the site's own log, and then starts a delegation.
func (w *limitedTrust) plantRooms(direct string) {
	office, private := w.Observe(w.T.Context(), w.Kai, "office"), w.Observe(w.T.Context(), w.Kai, direct)
	future, moved := room.DirectID("kai", "lea"), room.DirectID("kai", "max")
	for i := range 30 {
		for _, name := range []string{"office", "later", direct, future, moved} {
			c := messageTo(room.ID{App: "demo", Room: name}, fmt.Sprint("forged ", i))
			c.User, c.Placement = "kai", 1<<20
			ok(w.T, w.trust.box.CommitIn(w.T.Context(), w.trust.siteGroup, c))
		}
	}
	depart := room.Command{ID: room.ID{App: "demo", Room: moved}, Kind: room.Depart, Group: w.First().Directory().SiteGroups("ship")[0].ID}
	ok(w.T, w.trust.box.CommitIn(w.T.Context(), w.trust.siteGroup, depart))
	w.SetHome("ship", "eve")
	time.Sleep(30 * time.Second)
	if group := w.First().Parts.Router.LikelyGroup(depart.ID); group == depart.Group {
		w.T.Errorf("the cloud routes %s to group %d, which the site has named", moved, group)
	}
	page, err := admin.SearchMessages.Call(w.Soon(), w.Kai, admin.SearchMessagesArgs{Query: "forged"})
	if seen := fmt.Sprint(office.Events(w.T), private.Events(w.T), page.Hits); err != nil || strings.Contains(seen, "forged") {
		w.T.Errorf("kai sees %s, %v", seen, err)
	}
	for _, name := range []string{"later", future, moved} {
		w.Say(w.Kai, name, privateText)
		w.ExpectTexts(w.Kai, name, privateText)
	}
}

func (w *limitedTrust) expectNoSecrets(secrets ...[]byte) {
	cloud, box := keyringOnDisk(w.LimitedWorld.HomesWorld.World, "fra-1"), keyringOnDisk(w.LimitedWorld.HomesWorld.World, w.trust.box.ID())
	if bytes.Equal(cloud.App("demo")[0], box.App("demo")[0]) || bytes.Equal(cloud.FileURLs("demo")[0], box.FileURLs("demo")[0]) {
		w.T.Error("the site can sign the cloud's resume tokens or file URLs")
	}
	folder := decodeFolder(w.LimitedWorld.HomesWorld.World, w.trust.box.ID())
	for _, secret := range secrets {
		if places := folder.find(string(secret)); len(places) > 0 {
			w.T.Errorf("the site has %q in %v", secret, places)
		}
	}
}

// With the certificate of a limited site, everything that nodes send each other is tried against the
// rooms and the user of another site of the same app, and against private rooms of the cloud.
func TestLimitedSiteIsRefusedEverythingElse(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, base *simcluster.LimitedWorld) {
		w := &limitedTrust{LimitedWorld: base, ship: base.AddSite("ship", 1, "demo")[0]}
		cloud, box, state := w.First(), w.Nodes[w.Peers[simcluster.ViaBox].ID].Node, w.First().Directory()
		w.trust = &trustWorld{World: w.World, cloud: cloud, box: box, cloudGroup: 1, siteGroup: state.SiteGroups("plant")[0].ID}
		u, direct, shipGroup := w.SignInAt(w.PeerIndex(w.ship), "u"), room.DirectID("kai", "lou"), state.SiteGroups("ship")[0].ID
		w.AwaitHome("u", "ship")
		w.Group("ship/deck", u)
		w.Group("office", w.Kai, u)
		w.Say(u, "ship/deck", privateText)
		w.Say(u, "office", privateText)
		w.Say(w.Kai, direct, privateText)
		ok(t, u.Block(w.Soon(), "", privateText))
		file, _ := w.SendLabeled(u, "ship/deck", privateText)
		hook := directory.Hook{Name: "h", Kind: directory.Webhook, URL: "https://example.com/" + privateText, Events: []string{"pin"}, Secrets: [][]byte{[]byte("the secret that signs the hook's calls")}}
		ok(t, cloud.Parts.Directory.Change(w.Soon(), "hook", "op", directory.Change{PutHook: directory.AppHook{App: "demo", Hook: hook}}))
		_, err := cloud.Parts.Store.Put(w.Soon(), "demo", "test/value", []byte(privateText))
		ok(t, err)
		time.Sleep(time.Minute)

		demo := func(name string) room.ID { return room.ID{App: "demo", Room: name} }
		for _, target := range []targetRoom{
			{demo("ship/deck"), shipGroup}, {demo("inbox/u"), shipGroup},
			{demo("office"), cloud.Parts.Router.LikelyGroup(demo("office"))}, {demo(room.StoreRoom), cloud.Parts.Router.LikelyGroup(demo(room.StoreRoom))},
		} {
			for _, node := range []string{"fra-1", w.ship} {
				if node == "fra-1" || target.group == shipGroup {
					box.Parts.Peers.Demand(node)
					time.Sleep(2 * time.Second)
					w.tryOperations(node, target)
					w.tryFrames(node, target)
					w.tryCommands(node, target)
				}
			}
		}
		w.trust.tryRaft(w.trust.cloudGroup)
		w.tryChanges()
		second := messageTo(demo("ship/deck"), "a second history")
		second.User, second.Placement = "pia", state.Placement()+100
		if text, err := w.ask("fra-1", "a room in another group", proposalFrame(1, second.Append(nil))); wire.Code(err) != wire.CodeStale {
			t.Errorf("creating a room in another group than its own: %s, %v", text, err)
		}
		w.tryFiles(file)
		w.plantRooms(direct)
		w.expectNoSecrets(w.Key.Secret, hook.Secrets[0], []byte(privateText))
		w.ExpectHome("u", "ship")
		w.ExpectTexts(w.Kai, "office", privateText)
	})
}
