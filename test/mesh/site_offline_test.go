package mesh_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// withSiteCopy runs a test with two ordinary nodes, of which one has the copy of the site plant.
func withSiteCopy(t *testing.T, level int, test func(*testing.T, *homesWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra", "fra")}
		defer w.close()
		w.maxFeatureLevel = level
		w.startPlant(1)
		test(t, w)
	})
}

func TestCloudUsesCopyOfOfflineSite(t *testing.T) {
	withSiteCopy(t, 0, func(t *testing.T, w *homesWorld) {
		const direct = "dm/3/kai/pia"
		w.setHome("plant", "pia")
		w.awaitHome("pia", "plant")
		kai, pia := w.signIn(0, edge.Claims{User: "kai"}), w.signIn(2, edge.Claims{User: "pia"})
		w.say(pia, direct, "gasket")
		ok(t, pia.Block(w.soon(), "", "eve"))
		w.group("spam", w.signIn(0, edge.Claims{User: "eve"}))
		search := func(api *backend, user, room string) {
			r, err := apiv1.NewSearchServiceClient(api.http, api.url).SearchMessages(w.soon(), &apiv1.SearchMessagesRequest{Query: "gasket", ActAs: user, Room: room})
			if err != nil || len(r.Hits) != 1 || len(r.Unreachable) != 1 || r.Unreachable[0].Code != wire.CodeStale {
				t.Errorf("search as %s: %v, %v", user, r, err)
			}
		}
		var invitations []string
		requests := []func(*backend){
			func(api *backend) {
				if r, err := api.ListMessages(w.soon(), &apiv1.ListMessagesRequest{Room: direct, ActAs: "kai"}); err != nil || !r.Stale || !strings.Contains(r.String(), "gasket") {
					t.Errorf("history: %v, %v", r, err)
				}
			},
			func(api *backend) { search(api, "kai", "") },
			func(api *backend) { search(api, "pia", direct); search(api, "pia", "") },
			func(api *backend) {
				room := fmt.Sprint("team", len(invitations))
				w.group(room, kai)
				invitations = append(invitations, room)
				_, err := api.InviteMember(w.soon(), &apiv1.InviteMemberRequest{Room: room, User: "pia", ActAs: "kai"})
				ok(t, err)
				if _, err = api.InviteMember(w.soon(), &apiv1.InviteMemberRequest{Room: "spam", User: "pia", ActAs: "eve"}); !strings.Contains(fmt.Sprint(err), "does not accept") {
					t.Errorf("invitation by a blocked user: %v", err)
				}
			},
		}
		apis := []*backend{w.backend(w.key, server, 0), w.backend(w.key, server, 1)}
		run := func(i int, limit time.Duration) {
			for node, api := range apis {
				start := time.Now()
				if requests[i](api); time.Since(start) > limit {
					t.Errorf("request %d through node %d took %v", i, node, time.Since(start))
				}
			}
		}
		for i := range requests { // the site still looks online
			w.net.Heal()
			time.Sleep(15 * time.Second)
			w.expectList(kai, direct+"=1")
			w.cutSite("plant")
			run(i, 4*time.Second)
		}
		w.say(pia, direct, "during the cut")
		time.Sleep(45 * time.Second)
		if _, err := apis[0].ExportUser(w.soon(), &apiv1.ExportUserRequest{User: "pia"}); err == nil {
			t.Error("an export has used the copy")
		}
		if _, err := apis[0].GetMessage(w.soon(), &apiv1.GetMessageRequest{Room: direct, Seq: 99}); !strings.Contains(fmt.Sprint(err), "is offline") {
			t.Errorf("a message beyond the copy: %v", err)
		}
		for i := range requests {
			run(i, time.Second)
		}
		if page, err := kai.Messages(w.soon(), direct, client.Range{Newest: true}); err != nil || !page.Stale {
			t.Errorf("local read: %+v, %v", page, err)
		}
		w.expectSiteOffline("a linearizable read", readingNewest(kai, direct, client.Linearizable()))

		w.net.Heal()
		w.expect(fmt.Sprint(invitations), func() string {
			list, _, _ := pia.Conversations(w.soon(), 0)
			var rooms []string
			for _, c := range list {
				if c.Role == client.RoleInvited {
					rooms = append(rooms, c.Room)
				}
			}
			slices.Sort(rooms)
			return fmt.Sprint(rooms)
		})
	})
}

func TestBackupTakesCopyOfOfflineSite(t *testing.T) {
	withSiteCopy(t, 0, func(t *testing.T, w *homesWorld) {
		w.awaitHome("pia", "")
		w.send(w.signIn(2, edge.Claims{User: "pia"}), "plant/line", "plan.txt", []byte("gasket"))
		sent := time.Now()
		time.Sleep(20 * time.Second)
		w.cutSite("plant")
		for i, limit := range []time.Duration{time.Minute, 10 * time.Second} { // at first the site looks online
			m := w.backUpFiles(backup.Open(blob.Folder(t.TempDir()), nil), operated{w.nodes[w.peers[i].ID].node}, backup.CreateOptions{}, 1, 0)
			if len(m.Stale) != 1 || m.Stale[0].Site != "plant" || m.Stale[0].LastChange.Sub(sent).Abs() > 20*time.Second || m.Ended.Sub(m.Began) > limit {
				t.Errorf("backup %d took %v, and has %+v", i, m.Ended.Sub(m.Began), m.Stale)
			}
			time.Sleep(30 * time.Second)
		}
	})
}

// Each site is upgraded while the other is offline, and reaches only one ordinary node meanwhile.
func TestLevelRisesWithOfflineSites(t *testing.T) {
	withSiteCopy(t, int(directory.LevelLifecycle), func(t *testing.T, w *homesWorld) {
		ship := w.addSite("ship", 1, "demo")[0]
		w.stop(ship)
		w.stop(plantBox)
		time.Sleep(time.Second)
		expectRefusal(w.world, admin.RaiseLevel, admin.NoArgs{}, "waits for fra-1, fra-2:")
		w.maxFeatureLevel = 0
		w.before = func(s *nodeSetup) { s.Env.Version = "next" }
		for i, box := range []string{plantBox, ship} {
			w.stop(w.peers[i].ID)
			w.start(box)
			time.Sleep(15 * time.Second)
			w.stop(box)
			w.start(w.peers[i].ID)
		}
		time.Sleep(30 * time.Second)
		w.awaitDirectory("the highest level", func(s *directory.State) bool { return s.Level() == directory.MaxLevel })
		if s := w.showPlant("fra-1"); s.State != admin.SiteOffline || s.Outdated || !slices.Equal(s.Releases, []string{"next"}) {
			t.Errorf("the site is %+v", s)
		}
	})
}

// A backup from the site itself can be ahead of the copy.
func TestFullBackupOfCopySparesEarlierBackup(t *testing.T) {
	withSiteCopy(t, 0, func(t *testing.T, w *homesWorld) {
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		backUp := func(full bool, pruned int) {
			t.Helper()
			time.Sleep(time.Minute)
			m := w.backUpFiles(archive, operated{w.nodes["fra-1"].node}, backup.CreateOptions{Full: full}, 0, 0)
			if n, err := archive.KeepAfter(t.Context(), m, 1); err != nil || n != pruned {
				t.Errorf("deleted %d backups, want %d: %v", n, pruned, err)
			}
		}
		backUp(false, 0)
		w.cutSite("plant")
		backUp(true, 0)
		backUp(false, 1)
		backUp(true, 1)
		w.net.Heal()
		backUp(false, 2)
	})
}

// Neither the hub nor the other node takes a full line of 32 kbit/s for a cut.
func TestBusyUplinkIsNotOffline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra", "fra")}
		defer w.close()
		var thin atomic.Bool
		w.uplinkRTT = 800 * time.Millisecond
		w.net = simnet.New(t, simnet.Options{Latency: w.latency, Line: func(from, to netip.Addr) simnet.Line {
			if !thin.Load() || w.region(from) == w.region(to) {
				return simnet.Line{}
			}
			return simnet.Line{Rate: 32_000 / 8, Queue: 32 << 10}
		}})
		w.startPlant(1)
		users := []*client.Client{w.signIn(0, edge.Claims{User: "kai"}), w.signIn(1, edge.Claims{User: "eve"})}
		w.say(users[0], "plant/line", "first")
		thin.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		for i, reader := range users {
			time.Sleep(time.Minute)
			var sends sync.WaitGroup
			for range 2 {
				sends.Go(func() {
					noise := make([]byte, 20_000)
					_, _ = rand.Read(noise)
					_, _ = users[1-i].Room("plant/bulk").Send(ctx, base64.StdEncoding.EncodeToString(noise)) // only load
				})
			}
			for range 10 {
				if err := readingNewest(reader, "plant/line", client.Linearizable())(ctx); err != nil {
					t.Errorf("a read through node %d: %v", i, err)
				}
			}
			sends.Wait()
		}
	})
}
