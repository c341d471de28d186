package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

func TestCloudUsesCopyOfOfflineSite(t *testing.T) {
	simcluster.WithSiteCopy(t, 0, func(t *testing.T, w *simcluster.HomesWorld) {
		const direct = "dm/3/kai/pia"
		w.SetHome("plant", "pia")
		w.AwaitHome("pia", "plant")
		kai, pia := w.SignIn(0, edge.Claims{User: "kai"}), w.SignIn(2, edge.Claims{User: "pia"})
		w.Say(pia, direct, "gasket")
		ok(t, pia.Block(w.Soon(), "", "eve"))
		w.Group("spam", w.SignIn(0, edge.Claims{User: "eve"}))
		search := func(api *simcluster.Backend, user, room string) {
			r, err := apiv1.NewSearchServiceClient(api.HTTP, api.URL).SearchMessages(w.Soon(), &apiv1.SearchMessagesRequest{Query: "gasket", ActAs: user, Room: room})
			if err != nil || len(r.Hits) != 1 || len(r.Unreachable) != 1 || r.Unreachable[0].Code != wire.CodeStale {
				t.Errorf("search as %s: %v, %v", user, r, err)
			}
		}
		var invitations []string
		requests := []func(*simcluster.Backend){
			func(api *simcluster.Backend) {
				if r, err := api.ListMessages(w.Soon(), &apiv1.ListMessagesRequest{Room: direct, ActAs: "kai"}); err != nil || !r.Stale || !strings.Contains(r.String(), "gasket") {
					t.Errorf("history: %v, %v", r, err)
				}
			},
			func(api *simcluster.Backend) { search(api, "kai", "") },
			func(api *simcluster.Backend) { search(api, "pia", direct); search(api, "pia", "") },
			func(api *simcluster.Backend) {
				room := fmt.Sprint("team", len(invitations))
				w.Group(room, kai)
				invitations = append(invitations, room)
				_, err := api.InviteMember(w.Soon(), &apiv1.InviteMemberRequest{Room: room, User: "pia", ActAs: "kai"})
				ok(t, err)
				if _, err = api.InviteMember(w.Soon(), &apiv1.InviteMemberRequest{Room: "spam", User: "pia", ActAs: "eve"}); !strings.Contains(fmt.Sprint(err), "does not accept") {
					t.Errorf("invitation by a blocked user: %v", err)
				}
			},
		}
		apis := []*simcluster.Backend{w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Key, simcluster.Server, 1)}
		run := func(i int, limit time.Duration) {
			for node, api := range apis {
				start := time.Now()
				if requests[i](api); time.Since(start) > limit {
					t.Errorf("request %d through node %d took %v", i, node, time.Since(start))
				}
			}
		}
		for i := range requests { // the site still looks online
			w.Net.Heal()
			time.Sleep(15 * time.Second)
			w.ExpectList(kai, direct+"=1")
			w.CutSite("plant")
			run(i, 4*time.Second)
		}
		w.Say(pia, direct, "during the cut")
		time.Sleep(45 * time.Second)
		if _, err := apis[0].ExportUser(w.Soon(), &apiv1.ExportUserRequest{User: "pia"}); err == nil {
			t.Error("an export has used the copy")
		}
		if _, err := apis[0].GetMessage(w.Soon(), &apiv1.GetMessageRequest{Room: direct, Seq: 99}); !strings.Contains(fmt.Sprint(err), "is offline") {
			t.Errorf("a message beyond the copy: %v", err)
		}
		for i := range requests {
			run(i, time.Second)
		}
		if page, err := kai.Messages(w.Soon(), direct, client.Range{Newest: true}); err != nil || !page.Stale {
			t.Errorf("local read: %+v, %v", page, err)
		}
		w.ExpectSiteOffline("a linearizable read", readingNewest(kai, direct, client.Linearizable()))

		w.Net.Heal()
		w.Expect(fmt.Sprint(invitations), func() string {
			list, _, _ := pia.Conversations(w.Soon(), 0)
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
	simcluster.WithSiteCopy(t, 0, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome("pia", "")
		w.Send(w.SignIn(2, edge.Claims{User: "pia"}), "plant/line", "plan.txt", []byte("gasket"))
		sent := time.Now()
		time.Sleep(20 * time.Second)
		w.CutSite("plant")
		for i, limit := range []time.Duration{time.Minute, 10 * time.Second} { // at first the site looks online
			m := w.BackUpFiles(backup.Open(blob.Folder(t.TempDir()), nil), simcluster.Operated{TestNode: w.Nodes[w.Peers[i].ID].Node}, backup.CreateOptions{}, 1, 0)
			if len(m.Stale) != 1 || m.Stale[0].Site != "plant" || m.Stale[0].LastChange.Sub(sent).Abs() > 20*time.Second || m.Ended.Sub(m.Began) > limit {
				t.Errorf("backup %d took %v, and has %+v", i, m.Ended.Sub(m.Began), m.Stale)
			}
			time.Sleep(30 * time.Second)
		}
	})
}

// Each site is upgraded while the other is offline, and reaches only one ordinary node meanwhile.
func TestLevelRisesWithOfflineSites(t *testing.T) {
	simcluster.WithSiteCopy(t, int(directory.LevelLifecycle), func(t *testing.T, w *simcluster.HomesWorld) {
		ship := w.AddSite("ship", 1, "demo")[0]
		w.Stop(ship)
		w.Stop(simcluster.PlantBox)
		time.Sleep(time.Second)
		expectRefusal(w.World, admin.RaiseLevel, admin.NoArgs{}, "waits for fra-1, fra-2:")
		w.MaxFeatureLevel = 0
		w.Before = func(s *simcluster.NodeSetup) { s.Env.Version = "next" }
		for i, box := range []string{simcluster.PlantBox, ship} {
			w.Stop(w.Peers[i].ID)
			w.Start(box)
			time.Sleep(15 * time.Second)
			w.Stop(box)
			w.Start(w.Peers[i].ID)
		}
		time.Sleep(30 * time.Second)
		w.AwaitDirectory("the highest level", func(s *directory.State) bool { return s.Level() == directory.MaxLevel })
		if s := showPlant(w.World, "fra-1"); s.State != admin.SiteOffline || s.Outdated || !slices.Equal(s.Releases, []string{"next"}) {
			t.Errorf("the site is %+v", s)
		}
	})
}

// A backup from the site itself can be ahead of the copy.
func TestFullBackupOfCopySparesEarlierBackup(t *testing.T) {
	simcluster.WithSiteCopy(t, 0, func(t *testing.T, w *simcluster.HomesWorld) {
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		backUp := func(full bool, pruned int) {
			t.Helper()
			time.Sleep(time.Minute)
			m := w.BackUpFiles(archive, simcluster.Operated{TestNode: w.Nodes["fra-1"].Node}, backup.CreateOptions{Full: full}, 0, 0)
			if n, err := archive.KeepAfter(t.Context(), m, 1); err != nil || n != pruned {
				t.Errorf("deleted %d backups, want %d: %v", n, pruned, err)
			}
		}
		backUp(false, 0)
		w.CutSite("plant")
		backUp(true, 0)
		backUp(false, 1)
		backUp(true, 1)
		w.Net.Heal()
		backUp(false, 2)
	})
}

// Neither the hub nor the other node takes a full line of 32 kbit/s for a cut.
func TestBusyUplinkIsNotOffline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "fra")}
		defer w.Close()
		var thin atomic.Bool
		w.UplinkRTT = 800 * time.Millisecond
		w.Net = simnet.New(t, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
			if !thin.Load() || w.Region(from) == w.Region(to) {
				return simnet.Line{}
			}
			return simnet.Line{Rate: 32_000 / 8, Queue: 32 << 10}
		}})
		w.StartPlant(1)
		users := []*client.Client{w.SignIn(0, edge.Claims{User: "kai"}), w.SignIn(1, edge.Claims{User: "eve"})}
		w.Say(users[0], "plant/line", "first")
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
