package sites_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"slices"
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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

var manyHomes = flag.Int("homes", 100, "the homes that TestHomesOutgrowDirectory sets beyond the directory's limit")

// userID returns a fixed ID in the form of a UUID.
func userID(name string) string {
	h := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

func TestInboxHomesWorkThroughCut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.Outgrow()
		piaID, olaID, kaiID := userID("pia"), userID("ola"), userID("kai")
		old, later := client.DirectRoom(piaID, olaID), client.DirectRoom(kaiID, olaID)
		pia, kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: piaID}), w.SignIn(simcluster.ViaCloud, edge.Claims{User: kaiID})
		w.Say(pia, old, "before any home")
		seen := w.Observe(t.Context(), pia, old)
		w.SetHome("plant", piaID)
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: olaID, Home: "plant"})
		w.ExpectHome(piaID, "plant")
		w.ExpectHome(olaID, "plant")
		w.Say(kai, later, "after the home")
		w.Say(ola, old, "at the site")
		w.ExpectIn("plant", client.InboxRoom(piaID), client.InboxRoom(olaID), old, later)
		if by, _ := w.First().Directory().Why("demo", old); w.First().Directory().HasUserHomes("demo") || by == directory.ByException || len(seen.Events(t)) != 2 {
			t.Errorf("the directory has homes or exceptions, or the subscriber saw %q", seen.Events(t))
		}

		w.CutSite("plant")
		w.PowerCycle(simcluster.ViaBox)
		w.Group("plant/line", pia, ola)
		read := w.Say(pia, "plant/line", "one")
		w.Say(pia, "plant/line", "two")
		w.Acked(ola.Room("plant/line").MarkRead(w.Soon(), read))
		w.Say(pia, old, "during the cut")
		w.Say(ola, later, "to the cloud")
		want := []string{old + "=2", later + "=1", "plant/line=1"}
		slices.Sort(want)
		w.ExpectList(ola, fmt.Sprint(want[0], " ", want[1], " ", want[2]))
		w.Rename(pia, "Pia Holm")
		w.ExpectName(ola, piaID, "Pia Holm")
		time.Sleep(45 * time.Second) // the cloud notices the cut
		w.ExpectHome(piaID, "plant")
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{piaID, kaiID}, Home: "plant"})
		if wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("setting the home of a user at an offline site: %v", err)
		}

		w.Net.Heal()
		w.ExpectHome(kaiID, "plant")
		w.ExpectName(kai, piaID, "Pia Holm")
		w.ExpectList(kai, later+"=1")
	})
}

func TestInboxHomeChanges(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AddSite("depot", 1, "demo")
		w.Outgrow()
		const direct = "dm/3/kai/pia"
		kai := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		w.Say(kai, direct, "first")
		pia := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia", Home: "plant"})
		w.ExpectHome("pia", "plant")
		seen := w.Observe(t.Context(), pia, direct)
		for _, step := range [][3]string{{"pia", "", "fra"}, {"pia", "plant", "plant"}, {"pia", "depot", "depot"}, {"kai", "plant", "fra"}, {"kai", "depot", "depot"}} {
			w.SetHome(step[1], step[0])
			w.Say(kai, direct, "on the way to "+step[2])
			w.ExpectHome(step[0], step[1])
			w.ExpectIn(step[2], direct)
		}
		w.ExpectIn("depot", "inbox/pia", "inbox/kai")
		w.PowerCycle(simcluster.ViaBox) // pia presents her older token again
		w.ExpectList(pia, direct+"=6")
		time.Sleep(3 * time.Second)
		if w.ExpectHome("pia", "depot"); len(seen.Events(t)) != 6 {
			t.Errorf("the subscriber saw %q", seen.Events(t))
		}
		if _, err := simcluster.OperateOn(w.World, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: direct, Region: "plant"}); wire.Code(err) != wire.CodeConflict {
			t.Errorf("moving a room away from its home: %v", err)
		}

		w.CutSite("plant") // no lookup needs a former home
		w.PowerCycle(simcluster.ViaCloud)
		w.Say(kai, direct, "without the former home")
		w.Net.Heal()
		time.Sleep(time.Minute)

		for done := false; !done; {
			info, err := simcluster.OperateOn(w.World, "fra-1", admin.ForgetUser, admin.ForgetUserArgs{App: "demo", User: "pia"})
			ok(t, err)
			done = info.Done
		}
		time.Sleep(2 * time.Second)
		w.ExpectHome("pia", "")
		w.Rename(w.SignIn(simcluster.ViaCloud, edge.Claims{User: "pia"}), "Successor")
		w.ExpectIn("fra", "inbox/pia")
		w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia", Home: "plant"})
		w.ExpectHome("pia", "plant")
	})
}

func TestRestoreInboxHomes(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, old *simcluster.HomesWorld) {
		const direct = "dm/3/kai/pia"
		old.Outgrow()
		old.Say(old.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), direct, "saved")
		old.SetHome("plant", "pia")
		old.ExpectHome("pia", "plant")
		m := old.MustBackUp(archive)
		old.Close()

		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		time.Sleep(15 * time.Second)
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		if err != nil || !slices.ContainsFunc(done.Settings[0].Items, func(item admin.RestoredItem) bool { return item.Name == "of 1 users" }) {
			t.Fatalf("Restore = %+v, %v; want it to report the home that the cluster lacks", done, err)
		}
		w.ExpectHome("pia", "")
		w.AddSite("plant", 1, "demo")
		w.MustRestore(archive, m, backup.RestoreOptions{})
		w.ExpectHome("pia", "plant")
		w.ExpectIn("plant", direct, "inbox/pia")
		w.ExpectList(w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"}), direct+"=1")
	})
}

// Homes beyond the directory's limit change neither the directory nor another site's traffic.
func TestHomesOutgrowDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive, w.NoLogs = geo.SurviveNode, true
		bystander := meterUplink(w.World, "plant", false)
		w.Start("fra-1")
		w.AddSite("plant", 1, "demo")
		w.AddSite("depot", 1, "demo")
		users := 0
		setHomes := func(n int) (last string) {
			for end := users + n; users < end; {
				var batch []string
				for ; users < end && len(batch) < directory.MaxHomesPerChange; users++ {
					last = userID(fmt.Sprint(users))
					batch = append(batch, last)
				}
				w.SetHome("depot", batch...)
				if w.First().Directory().HomesInInboxes("demo") {
					w.ExpectHome(last, "depot")
				}
			}
			return last
		}
		setHomes(directory.MaxUserHomes + 1)
		w.AwaitHome("nobody", "")
		time.Sleep(time.Minute)

		version, start := w.First().Directory().Version(), time.Now()
		bystander.Store(0)
		last := setHomes(*manyHomes)
		time.Sleep(10 * time.Minute) // the site's copy of profiles has a budget per hour
		w.ExpectIn("depot", client.InboxRoom(last))
		perHour := float64(bystander.Load()) / time.Since(start).Hours()
		t.Logf("%d homes: another site's uplink carried %d bytes in %v", users, bystander.Load(), time.Since(start).Round(time.Second))
		if got := w.First().Directory().Version(); got != version || perHour > 150e3 {
			t.Errorf("the directory went from version %d to %d, and another site spent %.0f bytes per hour", version, got, perHour)
		}
	})
}

// The directory does not announce these moves, so nodes without a replica must follow redirects.
func TestInboxHomesAcrossRegions(t *testing.T) {
	simcluster.WithCopies(t, "fra fra fra iad", func(t *testing.T, world *simcluster.World) {
		w := &simcluster.HomesWorld{World: world}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.StartAll()
		box := w.PeerIndex(w.AddSite("plant", 3, "demo")[0])
		w.Outgrow()
		const direct = "dm/3/kai/pia"
		var kais []*client.Client
		var observers []*simcluster.Observer
		for node := range w.Peers {
			kais = append(kais, w.SignIn(node, edge.Claims{User: "kai"}))
			observers = append(observers, w.Observe(t.Context(), kais[node], direct))
		}
		file, _ := w.SendLabeled(kais[simcluster.ViaCloud], direct, "photo")
		sent := 1
		for _, home := range []string{"plant", "iad", "", "plant"} {
			w.SetHome(home, "pia")
			for range 2 { // during the moves, and after them
				for _, kai := range kais {
					w.Say(kai, direct, "to "+home)
					sent++
				}
				w.ExpectHome("pia", home)
			}
			for node, o := range observers {
				w.Expect(fmt.Sprint(node, " saw ", sent), func() string { return fmt.Sprint(node, " saw ", len(o.Events(t))) })
				pia := w.SignIn(node, edge.Claims{User: "pia"})
				w.ExpectList(pia, fmt.Sprint(direct, "=", sent))
				w.Rename(pia, fmt.Sprint("Pia ", sent, node))
				w.ExpectName(kais[0], "pia", fmt.Sprint("Pia ", sent, node))
				ok(t, pia.Close())
			}
		}
		w.ExpectIn("plant", direct, "inbox/pia")
		time.Sleep(2 * time.Minute)

		w.CutSite("plant")
		w.Kill(w.Peers[box].ID, 0)
		pia := w.SignIn(box+1, edge.Claims{User: "pia"})
		w.Say(pia, direct, "during the cut")
		if _, err := pia.Download(w.Soon(), direct, file.ID, io.Discard, nil); err != nil {
			t.Errorf("the file has not followed its room: %v", err)
		}
		w.Net.Heal()
		w.Expect(fmt.Sprint(sent+1), func() string { return fmt.Sprint(len(observers[box-1].Events(t))) })
	})
}
