package access_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// stolenToken returns a token of a user that lasts an hour, and disconnects that user at a node.
func stolenToken(w *simcluster.World, node int, user string) string {
	w.T.Helper()
	token, err := edge.Mint(w.Key, edge.Claims{User: user, Expires: time.Now().Add(time.Hour)})
	ok(w.T, err)
	time.Sleep(time.Second)
	w.SignInDesk(node).Calls("200", "", "DisconnectUser", `{"user":"`+user+`"}`)
	return token
}

func expectEverywhereEnded(w *simcluster.World, when, token string) {
	w.T.Helper()
	time.Sleep(wire.ClockSkew + 5*time.Second) // until the refusal is final
	for node, p := range w.Peers {
		if w.Nodes[p.ID] != nil {
			w.SignInDesk(node).Calls("401", token, "ListRooms", "{}")
			expectSuspended(w, when, node, simcluster.TrollID, true)
			expectSuspended(w, when, node, "kai", false)
		}
	}
}

func TestFirstOfManyRevocationsHolds(t *testing.T) {
	simcluster.WithCopies(t, "fra iad", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		box := w.AddSite("plant", 1, "demo")[0]
		token := stolenToken(w, 0, "mira")
		w.SetSuspended(simcluster.TrollID, true)
		users := int(simcluster.Rounds(6_000, 200_000))
		w.FillRevocationLog("demo", users)
		w.SetSuspended("last", true)
		expectEverywhereEnded(w, "after the others", token)

		w.CutSite("plant")
		w.Kill(box, 0)
		w.Start(box)
		expectEverywhereEnded(w, "after a power loss while offline", token)
		expectSuspended(w, "offline", w.PeerIndex(box), "last", true)
		w.Net.Heal()

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		older := w.MustBackUp(archive)
		w.SetSuspended("last", false)
		w.SetSuspended("later", true)
		w.MustBackUp(archive)
		w.Stop(box)
		w.Peers = w.Peers[:2]
		w.RepeatSetup()
		w.MustRestore(archive, older, backup.RestoreOptions{Anywhere: true, Homes: "fra"})
		expectEverywhereEnded(w, "restored", token)
		for user, suspended := range map[string]bool{fmt.Sprint("absent-", users-1): true, "last": false, "later": true} {
			expectSuspended(w, "restored", 1, user, suspended)
		}
	})
}

// Neither kind of call counts against the limit on changes of the directory, or makes one.
func TestModerationChangesNoDirectory(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d := w.SignInDesk(0)
		w.SetSuspended(simcluster.TrollID, true)
		version := w.First().Directory().Version()
		for i := range 100 {
			d.Calls("200", "", "SuspendUser", fmt.Sprintf(`{"user":"spam%d"}`, i))
			d.Calls("200.*true", "", "DisconnectUser", fmt.Sprintf(`{"user":"leaver%d"}`, i))
		}
		if now := w.First().Directory().Version(); now != version {
			t.Errorf("the directory has changed %d times", now-version)
		}
	})
}

// The directory holds what the log cannot take, and the log gets it afterwards. A node that has never
// had the log takes it from another node, or refuses tokens.
func TestRevocationsWhileLogIsUnreachable(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: room.RevocationsRoom, Homes: []string{"iad"}}}})
		w.Stop("sin-1")
		w.SetSuspended(simcluster.TrollID, true)
		time.Sleep(5 * time.Second)
		w.Stop("iad-1")
		time.Sleep(10 * time.Second)
		w.Start("sin-1")
		time.Sleep(20 * time.Second)
		token := stolenToken(w, 0, "mira")
		w.SetSuspended("eve", true)
		expectSuspended(w, "in the directory", 0, "eve", true)
		w.SetSuspended("eve", false)
		w.Start("iad-1")
		expectEverywhereEnded(w, "with the log back", token)
		for i := range 1001 { // the directory drops the first
			w.MustChange(directory.Change{Expel: directory.Expel("demo", fmt.Sprint(i), time.Now().UnixMilli(), time.Now().Add(time.Hour).UnixMilli())})
		}
		expectEverywhereEnded(w, "beyond the directory's limit", token)
		expectSuspended(w, "lifted", 2, "eve", false)
	})
}

func TestNewNodeWaitsForRevocations(t *testing.T) {
	simcluster.WithCopies(t, "fra iad", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		w.SetSuspended(simcluster.TrollID, true)
		time.Sleep(5 * time.Second)
		w.StopAll()
		w.Disks["iad-1"] = simdisk.New(1) // it keeps only its copy of the directory
		w.Start("iad-1")
		if got := w.StatusFor(w.Key, edge.Claims{User: simcluster.TrollID}, 1, "GetProfiles", "{}"); got != http.StatusServiceUnavailable {
			t.Errorf("without the log, a suspended user gets status %d", got)
		}
		w.Start("fra-1")
		time.Sleep(20 * time.Second)
		expectSuspended(w, "with the log", 1, simcluster.TrollID, true)
	})
}

func TestSuspendedUserIsDeactivated(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, colleague := w.SignInDesk(0), simcluster.TokenFor(t, w.Key, time.Hour)
		for _, user := range []string{"odo", "pia"} {
			d.Calls("200", "", "UpdateProfile", `{"user":"`+user+`","name":"Lind"}`)
		}
		w.SetProfileSetting("user_search=users")
		w.SetSuspended("odo", true)
		only := func(user string) string { return `200.*"users":\[\{"user":"` + user + `"[^{]*$` }
		d.Calls(`200.*"deactivated":true`, colleague, "GetProfile", `{"user":"odo"}`)
		d.Calls(only("pia"), colleague, "ListUsers", `{"query":"lind"}`)
		d.Calls("403", colleague, "ListUsers", `{"suspended":true}`)
		d.Calls(only("odo"), "", "ListUsers", `{"suspended":true}`)
		d.Calls(`200.*"odo".*"deactivated":true.*"pia"`, "", "ListUsers", `{}`)
		w.SetSuspended("odo", false)
		d.Calls(`200[^d]*"odo"[^v]*version":"\d+"\}`, colleague, "GetProfile", `{"user":"odo"}`)
	})
}

// Each loss that leaves a refused token stays in force beyond the directory's limits, after a recovery
// that loses it, and after a restore.
func TestRevocationMatrixOutlastsLimitsAndLoss(t *testing.T) {
	inRevocationWorld(t, geo.SurviveNode, simcluster.NewProvider(), func(t *testing.T, w *simcluster.World, points []*accessPoint) {
		var holders []*accessHolder
		for _, loss := range authorityLosses {
			if loss.holder != "guest" && loss.holder != "operator" && (loss.ends == 0 || loss.ends == viaToken) {
				holders = append(holders, newAccessHolder(w, loss))
			}
		}
		expect := func(when string, at *accessPoint, applies func(*accessHolder) bool) {
			t.Helper()
			at.page.Backend.HTTP.CloseIdleConnections()
			for _, h := range holders {
				want := map[bool]string{true: accessEnded, false: accessOpen}[h.ends != 0]
				if got := at.requests(h, "/starling.api.v1.ProfileService/GetProfiles", "{}")(); applies(h) && got != want {
					t.Errorf("%s, %s at %s: %.300s, want %s", h.name, when, at.id, got, want)
				}
			}
		}
		all := func(*accessHolder) bool { return true }
		w.Stop("fra-3")
		time.Sleep(4 * time.Second)
		for _, h := range holders {
			if h.apply(h); strings.Contains(h.name, "user") {
				w.FillRevocationLog(h.app.Name, 5_001)
			}
		}
		time.Sleep(2 * time.Second)
		expect("beyond the limits", points[1], all)

		w.StopAll()
		w.Start("fra-3")
		w.Recovers("fra-3", "0")
		for _, g := range w.First().Directory().Groups() {
			w.Recovers("fra-3", fmt.Sprint(g.ID))
		}
		w.Start("fra-1")
		w.Start("fra-2")
		time.Sleep(time.Minute)
		expect("after a recovery", points[2], all)

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, m, backup.RestoreOptions{})
		time.Sleep(2 * time.Second)
		expect("after a restore", points[1], func(h *accessHolder) bool { return h.holder != "device" || h.ends != 0 }) // it signs all devices out
	})
}

func TestRestoreKeepsSignIns(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, archive, devices := w.SignInDesk(0), backup.Open(blob.Folder(t.TempDir()), nil), map[string]simcluster.SignedDevice{}
		for _, user := range []string{"kept", "ended", "ended later", "disconnected later", "erased later", "ended too late"} {
			devices[user] = d.Redeems(d.Invitation(user, ""))
		}
		invitation := d.Invitation("kept", "")
		d.Asks("204", "end", devices["ended"].Secret)
		m := w.MustBackUp(archive)
		d.Asks("204", "end", devices["ended later"].Secret)
		d.Calls("200", "", "DisconnectUser", `{"user":"disconnected later"}`)
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "erased later")
		w.MustBackUp(archive)
		d.Asks("204", "end", devices["ended too late"].Secret)

		w.RepeatSetup()
		for _, keep := range []bool{false, true, true} {
			done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{KeepSignIns: keep})
			if want := map[bool]int{true: 2}[keep]; err != nil || done.Failures > 0 || done.SignIns != 5 || done.KeptSignIns != want {
				t.Fatalf("keeping sign-ins: %v: %+v, %v", keep, done, err)
			}
			d = w.SignInDesk(0)
			for user, device := range devices {
				works := keep && (user == "kept" || user == "ended too late")
				d.Asks(map[bool]string{true: "200", false: "401"}[works], "token", device.Secret)
			}
		}
		d.Asks("401", "redeem", invitation)
		d.Asks("401", "token", strings.Replace(devices["kept"].Secret, strings.Split(devices["kept"].Secret, ".")[4], rand.Text(), 1))
		d.Asks("204", "end", devices["kept"].Secret)
		d.Asks("401", "token", devices["kept"].Secret)
	})
}

// sin-1 misses a sign-out and the use of an invitation, and then becomes the only voter of all groups.
func TestRecoveryKeepsDevicesButNoEndedOne(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		d := w.SignInDesk(0)
		kept, ended, invitation := d.Redeems(d.Invitation("ana", "")), d.Redeems(d.Invitation("ana", "")), d.Invitation("ana", "")
		time.Sleep(2 * time.Second)
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		d.Asks("204", "end", ended.Secret)
		d.Redeems(invitation)
		w.RecoverFromSin(true)
		for _, g := range w.First().Directory().Groups() {
			w.Recovers("sin-1", fmt.Sprint(g.ID))
		}
		w.Start("iad-1")
		time.Sleep(30 * time.Second)
		d = w.SignInDesk(2)
		d.Asks("200", "token", kept.Secret)
		d.Asks("401", "token", ended.Secret)
		d.Asks("401", "redeem", invitation)
	})
}
