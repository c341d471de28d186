package access_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func colleagueAt(w *simcluster.World, user string, node int) admin.Caller {
	return w.Nodes[w.Peers[node].ID].Node.Parts.Registry.As(relay.Peer{App: "demo", User: user})
}

// signInTeam signs ann and some users in, and makes ann an administrator.
func signInTeam(w *simcluster.World, users ...string) inviter {
	ann := newInviter(w, "ann", 0)
	for _, user := range users {
		ann.Redeems(ann.Invitation(user, ""))
	}
	time.Sleep(time.Second)
	return ann
}

func TestAdministratorsAppointAndRemove(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		signInTeam(w, "bob", "cy", "di").Invitation("waiting", "")
		ann, bob := colleagueAt(w, "ann", 0), colleagueAt(w, "bob", 0)
		expectAnswer(t, ann, wire.CodeConflict, "team.admins.remove ann")
		expectAnswer(t, ann, "", "team.suspend di")
		for user, code := range map[string]string{
			"waiting": wire.CodeConflict, "nobody": wire.CodeConflict,
			"di": wire.CodeForbidden, "webhook:a": wire.CodeBadRequest,
		} {
			expectAnswer(t, ann, code, "team.admins.add "+user)
		}
		expectAnswer(t, ann, "", "team.admins.add bob")
		expectAnswer(t, bob, "", "team.admins.add cy")
		expectAnswer(t, ann, "", "team.admins.add cy") // it stays bob's appointment
		list := simcluster.OperateFirst(w, admin.Administrators, admin.AppArgs{App: "demo"})
		if len(list) != 3 || list[2].AppointedBy != "bob" {
			t.Errorf("the administrators are %+v", list)
		}
		for range 2 {
			appointed, err := admin.TeamRemoveAdministrator.Call(t.Context(), ann, admin.TeamUserArgs{User: "bob"})
			if err != nil || len(appointed) != 1 || appointed[0].User != "cy" {
				t.Errorf("bob has appointed %+v, %v", appointed, err)
			}
		}
		expectAnswer(t, bob, wire.CodeForbidden, "team.users")
		stored, _, err := w.First().Store().Get("demo", "administrators")
		if err != nil || strings.Contains(string(stored), `"bob"`) {
			t.Errorf("the former administrator is still stored: %s, %v", stored, err)
		}
		expectAnswer(t, ann, "", "team.admins.remove ann")
		expectAdmins(w, "cy")

		backend := w.First().Parts.Registry.As(simcluster.PushBackend)
		log, err := admin.AuditEntries.Call(t.Context(), backend, admin.AuditEntriesArgs{})
		ok(t, err)
		var got []string
		for _, e := range slices.Backward(log.Entries) {
			if verb, isRole := strings.CutSuffix(e.Action, "Administrator"); isRole {
				got = append(got, e.By+" "+verb+" "+e.Fields["user"])
			}
		}
		want := []string{"ann Add bob", "bob Add cy", "ann Remove bob", "ann Remove ann"}
		if !slices.Equal(got[1:], want) {
			t.Errorf("the audit log has %q, want the first grant and %q", got, want)
		}
	})
}

func TestAdministratorsWhoRemoveEachOtherLeaveOne(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		signInTeam(w, "bob")
		ann, bob := colleagueAt(w, "ann", 0), colleagueAt(w, "bob", len(w.Peers)-1)
		for _, targets := range [][2]string{{"bob", "ann"}, {"ann", "bob"}} {
			for lead := -200 * time.Millisecond; lead <= 200*time.Millisecond; lead += 100 * time.Millisecond {
				addAdmin(w, "ann")
				addAdmin(w, "bob")
				time.Sleep(2 * time.Second)
				var errs [2]error
				var calls sync.WaitGroup
				for i, c := range []admin.Caller{ann, bob} {
					calls.Go(func() {
						time.Sleep(time.Second + time.Duration(i)*lead)
						_, errs[i] = c.Query(t.Context(), "team.admins.remove", targets[i])
					})
				}
				calls.Wait()
				left := simcluster.OperateFirst(w, admin.Administrators, admin.AppArgs{App: "demo"})
				if len(left) != 1 || (errs[0] == nil) == (errs[1] == nil) {
					t.Errorf("removing %q, %v apart, has left %+v with the errors %v", targets, lead, left, errs)
				}
			}
		}
	})
}

func TestRemovalByAnAdministratorOutlastsARestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		signInTeam(w, "bob", "cy")
		expectAnswer(t, annAt(w, 0), "", "team.admins.add bob")
		expectAnswer(t, annAt(w, 0), "", "team.admins.add cy")
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		older := w.MustBackUp(archive)
		expectAnswer(t, annAt(w, 0), "", "team.admins.remove bob")
		w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, older, backup.RestoreOptions{})
		expectAdmins(w, "ann cy")
	})
}

func TestAppointmentsAndMailsEndWithALeakedKey(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		ann := signInTeam(w, "bob", "cy", "di")
		w.SetUpEmail("demo")
		system, _ := w.First().Directory().App(directory.SystemApp)
		key := system.Keys[0]
		operator := relay.Peer{App: system.Name, User: "ops", Operator: true, Signer: directory.Fingerprint(key.Secret)}
		intruder := w.First().Parts.Registry.As(operator)
		expectAnswer(t, intruder, "", "apps.admins.add demo bob")
		expectAnswer(t, intruder, "", "signins.mail demo imported 0 intruder@x.org")
		expectAnswer(t, colleagueAt(w, "bob", 0), "", "team.admins.add cy")
		expectAnswer(t, colleagueAt(w, "cy", 0), "", "team.admins.add di")

		w.ConsoleOperate("apps.keys.put", rand.Text(), system.Name, "next")
		leak := admin.DeleteAppKeyArgs{ID: rand.Text(), App: system.Name, Key: key.ID, Leaked: true}
		simcluster.OperateFirst(w, admin.DeleteAppKey, leak)
		time.Sleep(5 * time.Second)
		expectAdmins(w, "ann")
		ann.Asks("401", "redeem", mailedInvitation(w, "intruder@x.org"))
		ann.invites("not_renewable", renewing("imported"))
	})
}
