package mesh_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/room"
)

const inviteeID = "3f6b1d28-7c45-4e90-a1b3-5d82c9e07f64"

// signInDesk makes the requests of devices and administrators at one node.
type signInDesk struct {
	*world
	app, node string
	api       *backend
}

// signedDevice is the response to redeeming an invitation.
type signedDevice struct{ Secret, Token string }

func (d signedDevice) id() string { return strings.Split(d.Secret, ".")[3] }

func (w *world) signInDesk(node int) signInDesk {
	if app, _ := w.first().Directory().App("demo"); !app.ChatPage {
		w.awaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
		app.ChatPage = true
		ok(w.t, w.first().Change(w.t.Context(), rand.Text(), directory.Change{PutApp: app}))
		time.Sleep(2 * time.Second)
	}
	return signInDesk{w, "demo", w.peers[node].ID, w.backend(w.key, server, node)}
}

func (d signInDesk) invitation(user, home string) string {
	d.t.Helper()
	i, err := operateOn(d.world, d.node, admin.CreateInvitation, admin.CreateInvitationArgs{App: d.app, User: user, Home: home, Name: "Ines", Origin: "https://chat.test"})
	ok(d.t, err)
	return strings.TrimPrefix(i.URL, "https://chat.test/chat/"+d.app+"/#invite=")
}

// answer returns the status and the body of a request. Without a token, it is the backend's.
func (d signInDesk) answer(path, token, body string) string {
	d.t.Helper()
	r, err := http.NewRequest(http.MethodPost, d.api.url+path, strings.NewReader(body))
	ok(d.t, err)
	if r.Header.Set("Content-Type", "application/json"); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := d.api.http.Do(r)
	ok(d.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	ok(d.t, err)
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func (d signInDesk) matching(want, got string) (body string) {
	d.t.Helper()
	if !regexp.MustCompile("(?s)^" + want).MatchString(got) {
		d.t.Errorf("at %s: got %.300s, want %s", d.node, got, want)
	}
	return got[len("200 "):]
}

func (d signInDesk) asks(want, action, secret string, nonce ...string) string {
	d.t.Helper()
	body := fmt.Sprintf(`{"secret":%q,"nonce":%q,"device":"Ines's phone"}`, secret, append(nonce, rand.Text())[0])
	return d.matching(want, d.answer("/v1/sign-in/"+action, "none", body))
}

func (d signInDesk) calls(want, token, method, body string) string {
	d.t.Helper()
	path := "/" + string(apiSchema()[method].Parent().FullName()) + "/" + method
	return d.matching(want, d.answer(path, token, strings.ReplaceAll(body, "USER", inviteeID)))
}

func (d signInDesk) redeems(code string, nonce ...string) (device signedDevice) {
	d.t.Helper()
	ok(d.t, json.Unmarshal([]byte(d.asks("200", "redeem", code, nonce...)), &device))
	return device
}

func (d signInDesk) expectSignedIn(device signedDevice) {
	d.t.Helper()
	d.calls("200", d.asks("200", "token", device.Secret), "SendMessage", `{"room":"plant/line","content":"x"}`)
}

func TestInvitationRules(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, log *words) {
		w.stopAll()
		w.log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})
		w.startAll()
		d, nonce := w.signInDesk(0), rand.Text()
		code := d.invitation(inviteeID, "")
		d.asks("401", "token", code)
		d.asks("400", "redeem", code, "short")
		d.asks("401.*complete", "redeem", code[:len(code)-1])
		phone := d.redeems(code, nonce)
		if again := d.redeems(code, nonce); again.Secret != phone.Secret {
			t.Error("a repeated request got another secret")
		}
		d.asks("401.*already been used", "redeem", code)
		d.asks("401", "redeem", phone.Secret)
		d.asks("401", "token", code)
		d.asks("204", "end", code) // a used invitation has no power over the device
		d.expectSignedIn(phone)
		d.calls("200.*Ines", phone.Token, "GetProfiles", `{"users":["USER"]}`)

		d.calls("403", phone.Token, "CreateInvitation", `{"user":"USER","origin":"https://a.test"}`)
		d.calls("403", phone.Token, "ListSignIns", `{"user":"bob"}`)
		d.calls("403", phone.Token, "EndSignIn", `{"user":"bob","id":"`+phone.id()+`"}`)
		d.calls("400", phone.Token, "EndSignIn", `{"user":"USER"}`)
		narrow, err := edge.Mint(w.key, edge.Claims{User: "s", ActAs: "*", Rooms: map[string][]string{"*": {"manage"}}, Expires: time.Now().Add(time.Hour)})
		ok(t, err)
		d.calls("403", narrow, "CreateInvitation", `{"user":"USER","origin":"https://a.test"}`)
		for _, bad := range []string{`"user":"a","origin":"http://a.test"`, `"user":"starling/audit","origin":"https://a.test"`, `"user":"a","origin":"https://a.test","validSeconds":2592001`} {
			d.calls("400", "", "CreateInvitation", "{"+bad+"}")
		}
		brief := d.invitationByBackend(inviteeID, 1)
		time.Sleep(2 * time.Second)
		d.asks("401.*has expired", "redeem", brief)

		for range 70 {
			d.asks("(401|429)", "token", rand.Text())
		}
		d.asks("429", "token", rand.Text())
		d.expectSignedIn(phone) // at the same address

		oldest := d.invitation(inviteeID, "")
		for range room.MaxSignIns {
			time.Sleep(time.Second)
			d.invitation(inviteeID, "")
		}
		d.asks("401", "redeem", oldest)
		d.calls("200.*s phone", phone.Token, "ListSignIns", `{"user":"USER"}`)

		owner := w.dial(inviteeID, 0)
		defer owner.Close()
		inbox, err := owner.History(t.Context(), room.InboxID(inviteeID), 0, 200)
		ok(t, err)
		for _, secret := range []string{strings.Split(code, ".")[4], strings.Split(phone.Secret, ".")[4], phone.Token, nonce, "s phone"} {
			if strings.Contains(log.String()+fmt.Sprint(inbox.Events), secret) || len(w.found(secret)) > 0 {
				t.Errorf("the log, the inbox or the disk has %q", secret)
			}
		}
	})
}

func (d signInDesk) invitationByBackend(user string, seconds int) string {
	d.t.Helper()
	body := d.calls("200.*qrCode", "", "CreateInvitation", fmt.Sprintf(`{"user":%q,"origin":"https://a.test","validSeconds":%d}`, user, seconds))
	return regexp.MustCompile(`s1\.[^"]+`).FindString(body)
}

func TestSignInsEnd(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, log *words) {
		d := w.signInDesk(0)
		d.calls("200", "", "ConfigurePush", `{"webpush":{"subject":"mailto:ops@example.com"}}`)
		lost, kept := d.redeems(d.invitation(inviteeID, "")), d.redeems(d.invitation(inviteeID, ""))
		d.calls("200", lost.Token, "RegisterPushDevice", `{"user":"USER","device":"sign-in-`+lost.id()+`","provider":"other","address":"x"}`)
		d.calls("200", lost.Token, "RegisterPushDevice", `{"user":"USER","device":"any name","provider":"other","address":"y"}`)
		d.calls("200.*true", kept.Token, "EndSignIn", `{"user":"USER","id":"`+lost.id()+`"}`)
		d.asks("401", "token", lost.Secret)
		d.matching(".*signins.end", log.String())
		d.calls("401", lost.Token, "ListSignIns", `{"user":"USER"}`)
		d.calls("200 {}", kept.Token, "ListPushDevices", `{"user":"USER"}`)

		for _, end := range []func(){
			func() { d.calls("200.*done", "", "DisconnectUser", `{"user":"USER"}`) },
			func() {
				w.setSuspended(inviteeID, true)
				d.asks("401.*suspended", "token", kept.Secret)
				w.setSuspended(inviteeID, false)
			},
			func() { _, err := erase.User(t.Context(), operating{w}, "demo", inviteeID); ok(t, err) },
		} {
			device, unused := d.redeems(d.invitation(inviteeID, "")), d.invitation(inviteeID, "")
			d.expectSignedIn(device)
			end()
			d.asks("401", "token", device.Secret)
			d.asks("401", "redeem", unused)
			d.expectNoRecords(inviteeID)
		}

		ofBackend, ofOperator := d.redeems(d.invitationByBackend(inviteeID, 0)), d.redeems(d.invitation(inviteeID, ""))
		w.consoleOperate("apps.keys.put", rand.Text(), "demo", "next")
		for i, want := range []string{"200", "401"} {
			_, err := operateOn(w, d.node, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: "demo", Key: w.key.ID, Leaked: i == 1})
			ok(t, err)
			d.asks(want, "token", ofBackend.Secret)
			d.expectSignedIn(ofOperator)
		}

		w.skip(60 * oneDay)
		d.asks("200", "token", ofOperator.Secret)
		w.skip(60 * oneDay)
		d.asks("200", "token", ofOperator.Secret)
		w.skip(91 * oneDay)
		d.asks("401", "token", ofOperator.Secret)

		last := d.redeems(d.invitation(inviteeID, ""))
		app, _ := w.first().Directory().App("demo")
		app.ID = rand.Text()
		for _, c := range []directory.Change{{DeleteApp: app.Name}, {PutApp: app}} {
			ok(t, w.first().Change(t.Context(), rand.Text(), c))
			d.asks("401", "token", last.Secret)
		}
	})
}

// expectNoRecords checks that a user's sign-ins stay ended when the directory forgets the revocation.
func (d signInDesk) expectNoRecords(user string) {
	d.t.Helper()
	records, err := d.nodes[d.node].node.parts.Router.Records(d.t.Context(), d.app, user, room.RecordSignIns, "", true)
	if err != nil || len(records) > 0 {
		d.t.Errorf("%s has %d sign-ins: %v", user, len(records), err)
	}
}

func TestRestoreRevivesNoSignIn(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, _ *words) {
		d, archive := w.signInDesk(0), backup.Open(blob.Folder(t.TempDir()), nil)
		d.asks("204", "end", d.invitation(inviteeID, ""))
		device, code := d.redeems(d.invitation(inviteeID, "")), d.invitation(inviteeID, "")
		before := w.mustBackUp(archive)
		d.asks("204", "end", device.Secret)
		d.redeems(code)
		w.replace()
		time.Sleep(15 * time.Second)
		w.mustRestore(archive, before, backup.RestoreOptions{})
		d = w.signInDesk(0)
		d.calls("200.*Ines", "", "GetProfiles", `{"users":["USER"]}`)
		d.asks("401", "token", device.Secret)
		d.calls("401", device.Token, "ListSignIns", `{"user":"USER"}`)
		d.asks("401", "redeem", code)
		d.expectNoRecords(inviteeID)
		d.expectSignedIn(d.redeems(d.invitation(inviteeID, "")))
	})
}

func TestSignedInAtSiteForSevenDays(t *testing.T) { withHomesWorld(t, nil, signedInForSevenDays) }

func TestSignedInAtLimitedSiteForSevenDays(t *testing.T) {
	withLimitedSite(t, func(t *testing.T, w *limitedWorld) { signedInForSevenDays(t, w.homesWorld) })
}

// To save CPU time, the nodes are off between the days.
func signedInForSevenDays(_ *testing.T, w *homesWorld) {
	closeAll(w.clients...)
	cloud, box := w.signInDesk(viaCloud), w.signInDesk(viaBox)
	local, leaver := box.redeems(box.invitation("ola", "plant")), box.redeems(box.invitation(inviteeID, "plant"))
	moved, visitor := cloud.redeems(cloud.invitation("mo", "")), cloud.redeems(cloud.invitation("kai", ""))
	unused := cloud.invitation("mo", "plant")
	w.awaitHome("mo", "plant")
	w.expectIn("plant", room.InboxID("mo"), room.InboxID("ola"), room.InboxID(inviteeID))
	cloud.expectSignedIn(local)
	box.expectSignedIn(moved)

	w.cutSite("plant")
	time.Sleep(30 * time.Second)
	box.expectSignedIn(box.redeems(unused))
	box.asks("503", "token", visitor.Secret)
	cloud.asks("200", "token", leaver.Secret) // from the cloud's copy
	cloud.calls("200", "", "DisconnectUser", `{"user":"USER"}`)
	for _, days := range []time.Duration{1, 2, 4} {
		w.stopAll()
		time.Sleep(days*oneDay + time.Hour)
		w.start(cloud.node)
		w.start(box.node)
		time.Sleep(5 * time.Second)
		box = w.signInDesk(viaBox)
		box.calls("(401|503)", local.Token, "ListSignIns", `{"user":"USER"}`)
		box.expectSignedIn(local)
		box.expectSignedIn(moved)
	}
	box.expectSignedIn(box.redeems(box.invitation("ola", "plant")))
	box.asks("204", "end", moved.Secret)
	box.asks("401", "token", moved.Secret)
	cloud = w.signInDesk(viaCloud)
	cloud.calls("200", "", "DisconnectUser", `{"user":"nobody"}`) // drops the expired revocations
	cloud.asks("401", "token", leaver.Secret)
	cloud.asks("503", "token", moved.Secret) // the copy is too old

	w.net.Heal()
	time.Sleep(time.Minute)
	box.asks("401", "token", leaver.Secret)
	box.expectNoRecords(inviteeID)
	cloud.asks("401", "token", moved.Secret)
	cloud.expectSignedIn(local)
}
