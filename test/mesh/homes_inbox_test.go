package mesh_test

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
	"github.com/starling-im/starling/wire"
)

var manyHomes = flag.Int("homes", 100, "the homes that TestHomesOutgrowDirectory sets beyond the directory's limit")

// userID returns a fixed ID in the form of a UUID.
func userID(name string) string {
	h := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

// outgrow makes the app store new homes in inboxes, as if it had filled the directory.
func (w *homesWorld) outgrow() {
	w.awaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
	ok(w.t, w.first().Change(w.soon(), "outgrow", directory.Change{SetHomes: directory.UserHomes{App: "demo", InInboxes: true}}))
	w.awaitHome("nobody", "")
}

// expectHome waits until a user's home is ready, or removed.
func (w *homesWorld) expectHome(user, home string) {
	w.t.Helper()
	w.expect(fmt.Sprint(admin.UserHome{User: user, Home: home, Ready: home != ""}, nil), func() string {
		return fmt.Sprint(operateOn(w.world, "fra-1", admin.ShowUserHome, admin.ShowUserHomeArgs{App: "demo", User: user}))
	})
}

func TestInboxHomesWorkThroughCut(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.outgrow()
		piaID, olaID, kaiID := userID("pia"), userID("ola"), userID("kai")
		old, later := client.DirectRoom(piaID, olaID), client.DirectRoom(kaiID, olaID)
		pia, kai := w.signIn(viaBox, edge.Claims{User: piaID}), w.signIn(viaCloud, edge.Claims{User: kaiID})
		w.say(pia, old, "before any home")
		seen := w.observe(t.Context(), pia, old)
		w.setHome("plant", piaID)
		ola := w.signIn(viaBox, edge.Claims{User: olaID, Home: "plant"})
		w.expectHome(piaID, "plant")
		w.expectHome(olaID, "plant")
		w.say(kai, later, "after the home")
		w.say(ola, old, "at the site")
		w.expectIn("plant", client.InboxRoom(piaID), client.InboxRoom(olaID), old, later)
		if by, _ := w.first().Directory().Why("demo", old); w.first().Directory().HasUserHomes("demo") || by == directory.ByException || len(seen.events(t)) != 2 {
			t.Errorf("the directory has homes or exceptions, or the subscriber saw %q", seen.events(t))
		}

		w.cutSite("plant")
		w.powerCycle(viaBox)
		w.group("plant/line", pia, ola)
		read := w.say(pia, "plant/line", "one")
		w.say(pia, "plant/line", "two")
		w.acked(ola.Room("plant/line").MarkRead(w.soon(), read))
		w.say(pia, old, "during the cut")
		w.say(ola, later, "to the cloud")
		want := []string{old + "=2", later + "=1", "plant/line=1"}
		slices.Sort(want)
		w.expectList(ola, fmt.Sprint(want[0], " ", want[1], " ", want[2]))
		w.rename(pia, "Pia Holm")
		w.expectName(ola, piaID, "Pia Holm")
		time.Sleep(45 * time.Second) // the cloud notices the cut
		w.expectHome(piaID, "plant")
		_, err := operateOn(w.world, "fra-1", admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{piaID, kaiID}, Home: "plant"})
		if wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("setting the home of a user at an offline site: %v", err)
		}

		w.net.Heal()
		w.expectHome(kaiID, "plant")
		w.expectName(kai, piaID, "Pia Holm")
		w.expectList(kai, later+"=1")
	})
}

func TestInboxHomeChanges(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.addSite("depot", 1, "demo")
		w.outgrow()
		const direct = "dm/3/kai/pia"
		kai := w.signIn(viaCloud, edge.Claims{User: "kai"})
		w.say(kai, direct, "first")
		pia := w.signIn(viaBox, edge.Claims{User: "pia", Home: "plant"})
		w.expectHome("pia", "plant")
		seen := w.observe(t.Context(), pia, direct)
		for _, step := range [][3]string{{"pia", "", "fra"}, {"pia", "plant", "plant"}, {"pia", "depot", "depot"}, {"kai", "plant", "fra"}, {"kai", "depot", "depot"}} {
			w.setHome(step[1], step[0])
			w.say(kai, direct, "on the way to "+step[2])
			w.expectHome(step[0], step[1])
			w.expectIn(step[2], direct)
		}
		w.expectIn("depot", "inbox/pia", "inbox/kai")
		w.powerCycle(viaBox) // pia presents her older token again
		w.expectList(pia, direct+"=6")
		time.Sleep(3 * time.Second)
		if w.expectHome("pia", "depot"); len(seen.events(t)) != 6 {
			t.Errorf("the subscriber saw %q", seen.events(t))
		}
		if _, err := operateOn(w.world, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: direct, Region: "plant"}); wire.Code(err) != wire.CodeConflict {
			t.Errorf("moving a room away from its home: %v", err)
		}

		w.cutSite("plant") // no lookup needs a former home
		w.powerCycle(viaCloud)
		w.say(kai, direct, "without the former home")
		w.net.Heal()
		time.Sleep(time.Minute)

		for done := false; !done; {
			info, err := operateOn(w.world, "fra-1", admin.ForgetUser, admin.ForgetUserArgs{App: "demo", User: "pia"})
			ok(t, err)
			done = info.Done
		}
		time.Sleep(2 * time.Second)
		w.expectHome("pia", "")
		w.rename(w.signIn(viaCloud, edge.Claims{User: "pia"}), "Successor")
		w.expectIn("fra", "inbox/pia")
		w.signIn(viaBox, edge.Claims{User: "pia", Home: "plant"})
		w.expectHome("pia", "plant")
	})
}

func TestRestoreInboxHomes(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	withHomesWorld(t, nil, func(t *testing.T, old *homesWorld) {
		const direct = "dm/3/kai/pia"
		old.outgrow()
		old.say(old.signIn(viaCloud, edge.Claims{User: "kai"}), direct, "saved")
		old.setHome("plant", "pia")
		old.expectHome("pia", "plant")
		m := old.mustBackUp(archive)
		old.close()

		w := &homesWorld{world: newWorld(t, "fra")}
		defer w.close()
		w.survive = geo.SurviveNode
		w.start("fra-1")
		time.Sleep(15 * time.Second)
		done, err := archive.Restore(t.Context(), operated{w.first()}, m, backup.RestoreOptions{})
		if err != nil || !slices.ContainsFunc(done.Settings[0].Items, func(item admin.RestoredItem) bool { return item.Name == "of 1 users" }) {
			t.Fatalf("Restore = %+v, %v; want it to report the home that the cluster lacks", done, err)
		}
		w.expectHome("pia", "")
		w.addSite("plant", 1, "demo")
		w.mustRestore(archive, m, backup.RestoreOptions{})
		w.expectHome("pia", "plant")
		w.expectIn("plant", direct, "inbox/pia")
		w.expectList(w.signIn(viaBox, edge.Claims{User: "pia"}), direct+"=1")
	})
}

// Homes beyond the directory's limit change neither the directory nor another site's traffic.
func TestHomesOutgrowDirectory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra")}
		defer w.close()
		w.survive, w.noLogs = geo.SurviveNode, true
		bystander := w.meterUplink("plant", false)
		w.start("fra-1")
		w.addSite("plant", 1, "demo")
		w.addSite("depot", 1, "demo")
		users := 0
		setHomes := func(n int) (last string) {
			for end := users + n; users < end; {
				var batch []string
				for ; users < end && len(batch) < directory.MaxHomesPerChange; users++ {
					last = userID(fmt.Sprint(users))
					batch = append(batch, last)
				}
				w.setHome("depot", batch...)
				if w.first().Directory().HomesInInboxes("demo") {
					w.expectHome(last, "depot")
				}
			}
			return last
		}
		setHomes(directory.MaxUserHomes + 1)
		w.awaitHome("nobody", "")
		time.Sleep(time.Minute)

		version, start := w.first().Directory().Version(), time.Now()
		bystander.Store(0)
		last := setHomes(*manyHomes)
		time.Sleep(10 * time.Minute) // the site's copy of profiles has a budget per hour
		w.expectIn("depot", client.InboxRoom(last))
		perHour := float64(bystander.Load()) / time.Since(start).Hours()
		t.Logf("%d homes: another site's uplink carried %d bytes in %v", users, bystander.Load(), time.Since(start).Round(time.Second))
		if got := w.first().Directory().Version(); got != version || perHour > 150e3 {
			t.Errorf("the directory went from version %d to %d, and another site spent %.0f bytes per hour", version, got, perHour)
		}
	})
}

// The directory does not announce these moves, so nodes without a replica must follow redirects.
func TestInboxHomesAcrossRegions(t *testing.T) {
	withCopies(t, "fra fra fra iad", func(t *testing.T, world *world) {
		w := &homesWorld{world: world}
		defer w.close()
		w.survive = geo.SurviveNode
		w.startAll()
		box := w.peerIndex(w.addSite("plant", 3, "demo")[0])
		w.outgrow()
		const direct = "dm/3/kai/pia"
		var kais []*client.Client
		var observers []*observer
		for node := range w.peers {
			kais = append(kais, w.signIn(node, edge.Claims{User: "kai"}))
			observers = append(observers, w.observe(t.Context(), kais[node], direct))
		}
		file, _ := w.sendLabeled(kais[viaCloud], direct, "photo")
		sent := 1
		for _, home := range []string{"plant", "iad", "", "plant"} {
			w.setHome(home, "pia")
			for range 2 { // during the moves, and after them
				for _, kai := range kais {
					w.say(kai, direct, "to "+home)
					sent++
				}
				w.expectHome("pia", home)
			}
			for node, o := range observers {
				w.expect(fmt.Sprint(node, " saw ", sent), func() string { return fmt.Sprint(node, " saw ", len(o.events(t))) })
				pia := w.signIn(node, edge.Claims{User: "pia"})
				w.expectList(pia, fmt.Sprint(direct, "=", sent))
				w.rename(pia, fmt.Sprint("Pia ", sent, node))
				w.expectName(kais[0], "pia", fmt.Sprint("Pia ", sent, node))
				ok(t, pia.Close())
			}
		}
		w.expectIn("plant", direct, "inbox/pia")
		time.Sleep(2 * time.Minute)

		w.cutSite("plant")
		w.kill(w.peers[box].ID, 0)
		pia := w.signIn(box+1, edge.Claims{User: "pia"})
		w.say(pia, direct, "during the cut")
		if _, err := pia.Download(w.soon(), direct, file.ID, io.Discard, nil); err != nil {
			t.Errorf("the file has not followed its room: %v", err)
		}
		w.net.Heal()
		w.expect(fmt.Sprint(sent+1), func() string { return fmt.Sprint(len(observers[box-1].events(t))) })
	})
}
