package access_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// unlistedRoom is an open room that only its random ID protects.
const unlistedRoom = "support-8f3k2q"

func fillUnlistedRoom(w *simcluster.World) {
	alice := w.Dial("alice", 0)
	simcluster.Say(w.T, alice, client.Message{Room: unlistedRoom, Content: "my phone is 5550100"})
	simcluster.OK(w.T, alice.Close())
	time.Sleep(2 * time.Second)
}

// searchOutcome returns the rooms of a search's hits, or its error code.
func searchOutcome(w *simcluster.World, p relay.Peer, args admin.SearchMessagesArgs) string {
	time.Sleep(time.Second) // for the rate limit
	answer, err := w.First().Asked(w.T.Context(), p, admin.SearchMessages.Query(args))
	if err != nil {
		return wire.Code(err)
	}
	page, err := admin.SearchMessages.Decode(answer)
	simcluster.OK(w.T, err)
	var rooms []string
	for _, hit := range page.Hits {
		rooms = append(rooms, hit.Room)
	}
	return strings.Join(rooms, " ")
}

// expectGuestSearch checks the setting that the app shows, and what a guest finds.
func expectGuestSearch(w *simcluster.World, when, setting string) {
	w.T.Helper()
	shown := simcluster.OperateFirst(w, admin.ShowApps, admin.ShowAppsArgs{App: "demo"})[0].GuestSearch
	if shown != setting {
		w.T.Errorf("%s, guest_search is %q, want %q", when, shown, setting)
	}
	session := w.Asker(&wire.Hello{App: "demo"})
	defer session.Conn.CloseWithError(0, "")
	guest := relay.Peer{App: "demo", User: session.Welcome.User, Guest: true}
	backend := relay.Peer{App: "demo", User: "shop", ActAs: true}
	unnamed := map[string]string{"all": unlistedRoom, "named": wire.CodeForbidden}[setting]
	for _, c := range []struct {
		peer relay.Peer
		args admin.SearchMessagesArgs
		want string
	}{
		{guest, admin.SearchMessagesArgs{Query: "phone"}, unnamed},
		{guest, admin.SearchMessagesArgs{Query: "phone -in:lobby"}, unnamed},
		{backend, admin.SearchMessagesArgs{Query: "phone", User: guest.User}, unnamed},
		{guest, admin.SearchMessagesArgs{Query: "phone in:support-*"}, ""},
		{guest, admin.SearchMessagesArgs{Query: "phone in:" + unlistedRoom}, unlistedRoom},
		{guest, admin.SearchMessagesArgs{Query: "phone", Room: unlistedRoom}, unlistedRoom},
		{relay.Peer{App: "demo", User: "bob"}, admin.SearchMessagesArgs{Query: "phone"}, unlistedRoom},
	} {
		if got := searchOutcome(w, c.peer, c.args); got != c.want {
			w.T.Errorf("%s, %s searches %+v and gets %q, want %q", when, c.peer.User, c.args, got, c.want)
		}
	}
}

func setDemo(w *simcluster.World, settings ...string) error {
	args := admin.SetAppArgs{ID: rand.Text(), App: "demo", Settings: settings}
	_, err := admin.SetApp.Call(w.T.Context(), simcluster.Operating{World: w}, args)
	return err
}

func TestGuestsSearchOnlyNamedRooms(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		fillUnlistedRoom(w)
		ok(t, setDemo(w, "guests=yes"))
		expectGuestSearch(w, "in a new app", "named")
		for _, invalid := range []string{"guest_search=", "guest_search=some"} {
			if err := setDemo(w, invalid); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("%s: %v", invalid, err)
			}
		}
		ok(t, setDemo(w, "guest_search=all"))
		expectGuestSearch(w, "on request", "all")
	})
}

func TestGuestsOfOlderAppSearchOnlyNamedRooms(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease06), func(t *testing.T, w *simcluster.World) {
		fillUnlistedRoom(w)
		ok(t, setDemo(w, "guests=yes", "guest_search=named"))
		if err := setDemo(w, "guest_search=all"); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("all at level 6, which cannot store it: %v", err)
		}
		expectGuestSearch(w, "at level 6", "named")

		w.StopAll()
		w.MaxFeatureLevel = 0
		w.Start("fra-1")
		time.Sleep(15 * time.Second)
		expectGuestSearch(w, "after the upgrade", "named")
		ok(t, setDemo(w, "guest_search=all"))
		ok(t, setDemo(w, "guests=no"))
		ok(t, setDemo(w, "guests=yes"))
		expectGuestSearch(w, "on request, and after a pause of guests", "all")
	})
}

func TestRestoreKeepsGuestSearch(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		ok(t, setDemo(w.World, "guests=yes"))
		fillUnlistedRoom(w.World)
		saved := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(10 * time.Second)
		w.MustRestore(archive, saved, backup.RestoreOptions{})
		expectGuestSearch(w.World, "after a restore", "named")
	})
}

func TestGuestSearchAtOfflineSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		ok(t, setDemo(w.World, "guests=yes"))
		time.Sleep(10 * time.Second)
		w.CutSite("plant")
		time.Sleep(time.Minute)
		guest := relay.Peer{App: "demo", User: "guest-1", Guest: true}
		search := admin.SearchMessages.Query(admin.SearchMessagesArgs{Query: "phone"})
		_, err := w.Nodes[w.Peers[simcluster.ViaBox].ID].Node.Asked(t.Context(), guest, search)
		if wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a guest searches all rooms: %v", err)
		}
	})
}
