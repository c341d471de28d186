package sites_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/offline"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

func readingNewest(c *client.Client, room string, options ...client.HistoryOption) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := c.Messages(ctx, room, client.Range{Newest: true}, options...)
		return err
	}
}

// keptHistory returns the decrypted events in the box's history files.
func keptHistory(w *simcluster.World) (text string) {
	files, err := filepath.Glob(filepath.Join(w.Path(simcluster.PlantBox), offline.Folder, "*", "*"))
	ok(w.T, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		ok(w.T, err)
		if json.Valid(data[1:]) {
			w.T.Errorf("%s is not encrypted", file)
		}
		data, err = keyringOnDisk(w, simcluster.PlantBox).WithStoreKeys(nil).ForStore("demo").OpenData("demo", offline.Folder+"/"+filepath.Base(file), data)
		ok(w.T, err)
		var tail struct{ Events [][]byte }
		ok(w.T, json.Unmarshal(data, &tail))
		text += fmt.Sprintf("%s", tail.Events)
	}
	return text
}

// fillOffice sends every kind of change to messages, and returns the root of a thread.
func fillOffice(w *simcluster.StateWorld, kai, pia *client.Client) (root uint64) {
	send := func(c *client.Client, kind client.Kind, text string, d client.Detail) uint64 {
		return w.Post(c, client.Message{Room: "office", Kind: kind, Content: text, Detail: &d})
	}
	root = send(kai, client.KindMessage, "draft", client.Detail{})
	send(kai, client.KindEdit, "gasket ordered", client.Detail{Target: root})
	send(kai, client.KindPin, "", client.Detail{Target: root})
	for _, key := range []string{"+1", "eyes"} {
		send(pia, client.KindReact, "", client.Detail{Target: root, Key: key})
	}
	send(kai, client.KindReact, "", client.Detail{Target: root, Key: "eyes"})
	send(pia, client.KindReact, "", client.Detail{Target: root, Key: "eyes", Undo: true})
	send(pia, client.KindMessage, "reply", client.Detail{Thread: root})
	send(pia, client.KindMessage, "for all", client.Detail{Thread: root, AlsoInRoom: true})
	send(pia, client.KindFollowThread, "", client.Detail{Target: root, Undo: true})
	mistake := send(kai, client.KindMessage, "mistake", client.Detail{Thread: root})
	send(kai, client.KindEdit, "edited mistake", client.Detail{Target: mistake})
	send(kai, client.KindRecall, "", client.Detail{Target: mistake})
	return root
}

// After a restart, the offline box answers its earlier readers exactly as the cloud does, and nobody else.
func TestSiteServesRecentHistory(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		w.Call("CreateRoom", `{"room":"office","access":"ACCESS_GROUP","actAs":"kai","members":["pia","kicked"]}`)
		kai, pia := w.User("kai", 0), w.User("pia", 1)
		w.Post(kai, client.Message{Room: "office", Content: "before the newcomer"})
		_, err := kai.Room("office").SetHistoryVisibility(t.Context(), client.HistoryJoined)
		ok(t, err)
		w.Call("AddMember", `{"room":"office","user":"newcomer"}`)
		for _, user := range []string{"pia", "kicked", "newcomer", "stranger"} {
			ok(t, readingNewest(w.User(user, 1), "office")(t.Context()))
		}
		time.Sleep(time.Second)
		root := fillOffice(w, kai, pia)
		w.Call("RemoveMember", `{"room":"office","user":"kicked"}`)
		time.Sleep(3 * time.Second)
		w.CutSite("plant")
		w.Kill(simcluster.PlantBox, 0)
		w.Start(simcluster.PlantBox)
		time.Sleep(3 * time.Second)

		for _, user := range []string{"pia", "newcomer"} {
			expectSamePages(w, user, []*wire.History{
				{Folded: true, Newest: true}, {Folded: true, Newest: true, Limit: 1}, {Folded: true, Limit: 2}, {Folded: true, Newest: true, BeforeSeq: root},
				{Folded: true, Thread: root}, {Folded: true, Newest: true, Pinned: true}, {AfterSeq: root}, {Limit: 4},
			})
		}
		for _, user := range []string{"kicked", "stranger"} {
			w.ExpectSiteOffline("the history of "+user, readingNewest(w.User(user, 1), "office"))
		}
		pia = w.User("pia", 1)
		w.ExpectSiteOffline("a linearizable read", readingNewest(pia, "office", client.Linearizable()))
		list, err := w.Backend(w.Key, simcluster.Server, 1).ListMessages(t.Context(), &apiv1.ListMessagesRequest{Room: "office", ActAs: "pia"})
		if err != nil || !list.Stale || !strings.Contains(list.String(), "gasket ordered") {
			t.Errorf("ListMessages = %v, %v", list, err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		follow, err := pia.Follow(ctx, "office", root)
		ok(t, err)
		last := w.Post(kai, client.Message{Room: "office", Content: "during the cut"})
		w.Net.Heal()
		for seq := root + 1; seq <= last; seq++ {
			if e, err := follow.Next(ctx); err != nil || e.Seq != seq {
				t.Fatalf("a subscription from the cut got seq %d and %v, want %d", e.Seq, err, seq)
			}
		}
	})
}

func expectSamePages(w *simcluster.StateWorld, user string, requests []*wire.History) {
	w.T.Helper()
	clients := []*client.Client{w.User(user, 0), w.User(user, 1)}
	for _, h := range requests {
		h.Room = "office"
		var pages []*wire.Page
		for _, c := range clients {
			f, err := c.Ask(w.T.Context(), &wire.Frame{Body: &wire.Frame_History{History: h}})
			ok(w.T, err)
			f.GetPage().AgeMs = nil
			pages = append(pages, f.GetPage())
		}
		if !proto.Equal(pages[0], pages[1]) {
			w.T.Errorf("%s reads %v\ncloud: %v\nsite:  %v", user, h, pages[0], pages[1])
		}
	}
}

func TestSiteHistoryFollowsDeletions(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		kai, pia := w.User("kai", 0), w.User("pia", 1)
		rooms := []string{"recalled", "recalled-in-cut", "erased", "deleted", "moved", "app"}
		for _, room := range rooms {
			w.Call("SendMessage", `{"room":%q,"actAs":"author-%[1]s","content":"(%[1]s)"}`, room)
			ok(t, readingNewest(pia, room)(t.Context()))
		}
		w.Post(kai, client.Message{Room: "unread", Content: "(unread)"})
		expectFrom := func(first int, wait time.Duration) {
			t.Helper()
			time.Sleep(wait)
			kept := keptHistory(w.FunctionWorld.BotWorld.World)
			got := slices.DeleteFunc(append(slices.Clone(rooms), "unread"), func(room string) bool { return !strings.Contains(kept, "("+room+")") })
			if !slices.Equal(got, rooms[first:]) {
				t.Errorf("the box has the texts of %q, want %q", got, rooms[first:])
			}
		}
		recall := func(room string) {
			_, err := w.User("author-"+room, 0).Room(room).Delete(t.Context(), 1)
			ok(t, err)
		}
		expectFrom(0, time.Second)
		recall("recalled")
		expectFrom(1, time.Second)
		w.CutSite("plant")
		recall("recalled-in-cut")
		expectFrom(1, 20*time.Second)
		w.Net.Heal()
		expectFrom(2, 20*time.Second)
		_, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "author-erased")
		ok(t, err)
		expectFrom(3, 0)
		w.Call("DeleteRoom", `{"room":"deleted"}`)
		expectFrom(4, time.Second)
		w.Call("MoveRoom", `{"app":"demo","room":"moved","region":"plant"}`)
		expectFrom(5, 15*time.Second)
		_, err = w.DeleteDemo()
		ok(t, err)
		expectFrom(6, time.Second)
	})
}

// cloudRequests returns requests at node 1 that need the cloud's room "office", or the directory.
func cloudRequests(w *simcluster.StateWorld, pia *client.Client) map[string]func(context.Context) error {
	api := w.Backend(w.Key, simcluster.Server, 1)
	requests := map[string]func(context.Context) error{"a linearizable read": readingNewest(pia, "office", client.Linearizable())}
	for method, body := range map[string]string{
		"MessageService/SendMessage": `{"room":"office","actAs":"pia","content":"x"}`,
		"RoomService/AddMember":      `{"room":"office","user":"ola"}`,
		"RoomService/CreateRoom":     `{"room":"~fra/new","access":"ACCESS_GROUP"}`,
		"HookService/DeleteHook":     `{"name":"none"}`,
	} {
		requests[method] = func(context.Context) error { return fmt.Errorf("%s", simcluster.Post(w.T, api, method, body)) }
	}
	return requests
}

// expectPartialSearch checks the rooms of the hits, with the defaults of the HTTP API.
func expectPartialSearch(w *simcluster.StateWorld, c *client.Client, want ...string) {
	w.T.Helper()
	start := time.Now()
	page, err := admin.SearchMessages.Call(w.T.Context(), c, admin.SearchMessagesArgs{Query: "gasket", Linearizable: true})
	var got []string
	for _, hit := range page.Hits {
		got = append(got, hit.Room)
	}
	if err != nil || !slices.Equal(simcluster.Sorted(got), want) || len(page.Unreachable) == 0 || time.Since(start) > 2*time.Second {
		w.T.Errorf("the search found %q without %v, and returned %v after %v", got, page.Unreachable, err, time.Since(start))
	}
}

func createGasketRooms(w *simcluster.StateWorld, members map[string]string) {
	for room, member := range members {
		w.Call("CreateRoom", `{"room":%q,"access":"ACCESS_GROUP","actAs":"kai","members":[%q]}`, room, member)
		w.Call("SendMessage", `{"room":%q,"actAs":"kai","content":"gasket"}`, room)
	}
	time.Sleep(2 * time.Second)
}

func TestOfflineSiteFailsFast(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		createGasketRooms(w, map[string]string{"office": "pia", "archive": "pia", "plant/line": "pia", "plant/private": "ola"})
		pia := w.User("pia", 1)
		file, _ := w.SendLabeled(w.User("kai", 0), "archive", "plan")
		requests := cloudRequests(w, pia)
		requests["unread history"] = readingNewest(pia, "archive")
		requests["a download"] = func(ctx context.Context) error {
			_, err := pia.Download(ctx, "archive", file.ID, new(strings.Builder), nil)
			return err
		}
		requests["a search in the cloud"] = func(ctx context.Context) error {
			_, err := pia.Search(ctx, client.Search{Query: "gasket", Room: "archive"})
			return err
		}
		requests["the members"] = func(ctx context.Context) error { _, _, err := pia.Members(ctx, "archive", ""); return err }
		expectUplink := func(want string) {
			t.Helper()
			if got, err := admin.Uplink.Call(t.Context(), pia, admin.UplinkArgs{Rooms: []string{"office", "plant/line"}}); err != nil || fmt.Sprint(got) != want {
				t.Errorf("the uplink is %v (%v), want %s", got, err, want)
			}
		}
		for what, request := range requests {
			w.CutSite("plant")
			w.ExpectSiteOffline(what+" at the start of a cut", request)
			w.Net.Heal()
			time.Sleep(5 * time.Second)
			expectUplink("{plant false [] true}")
		}
		w.CutSite("plant")
		expectPartialSearch(w, pia, "plant/line")
		time.Sleep(15 * time.Second)
		w.Post(pia, client.Message{Room: "office", Content: "queued", Level: client.LevelAccepted})
		for what, request := range requests {
			w.ExpectSiteOffline(what, request)
		}
		expectPartialSearch(w, pia, "plant/line")
		expectUplink("{plant true [office] true}")
	})
}

// An outbound node of an ordinary region has replicas of the cloud's groups.
func TestOfflineOutboundNodeReadsItsReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra", "iad")
		w.Survive = geo.SurviveNode
		w.Before = func(n *simcluster.NodeSetup) {
			if n.ID() == "iad-1" {
				n.Config.Reachability = starling.ReachOutbound
			}
		}
		w.StartAll()
		defer w.Close()
		createGasketRooms(w, map[string]string{"~fra/office": "pia", "~iad/line": "pia"})
		w.AwaitDirectory("a learner at the box", func(s *directory.State) bool { return len(s.Groups()[0].Replicas().Learners) > 0 })
		time.Sleep(2 * time.Second)
		pia, api := w.User("pia", 1), w.Backend(w.Key, simcluster.Server, 1)
		w.CutOffNode("iad-1")
		w.ExpectSiteOffline("a linearizable read", readingNewest(pia, "~fra/office", client.Linearizable()))
		for room, stale := range map[string]bool{"~fra/office": true, "~iad/line": false} {
			list, err := api.ListMessages(t.Context(), &apiv1.ListMessagesRequest{Room: room, ActAs: "pia"})
			if err != nil || list.Stale != stale || !strings.Contains(list.String(), "gasket") {
				t.Errorf("ListMessages of %s = %v, %v", room, list, err)
			}
		}
		expectPartialSearch(w, pia, "~fra/office", "~iad/line")
	})
}

func TestSlowUplinkIsNotTakenForCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Survive, w.UplinkRTT = geo.SurviveNone, 600*time.Millisecond
		w.Net = simnet.New(t, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
			if w.Region(from) == w.Region(to) {
				return simnet.Line{}
			}
			return simnet.Line{Rate: 256_000 / 8, Queue: 32 << 10, Loss: 0.05}
		}})
		w.StartAll()
		defer w.StopAll()
		w.AddSite("plant", 1, "demo")
		pia := w.Dial("pia", 1)
		defer pia.Close()
		for range 25 {
			w.Say(pia, "office", "hello", 1)
			ok(t, readingNewest(pia, "office", client.Linearizable())(t.Context()))
		}
		time.Sleep(time.Second) // for the packets that are under way
		w.CutSite("plant")
		w.ExpectSiteOffline("a linearizable read", readingNewest(pia, "office", client.Linearizable()))
	})
}
