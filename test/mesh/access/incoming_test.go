package access_test

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const anAlert = `{"text":"alert"}`

// newWebhook creates a private room with a webhook.
func newWebhook(t *testing.T, owner *client.Client, name string) admin.IncomingWebhook {
	t.Helper()
	_, err := owner.Create(t.Context(), name, client.AccessGroup)
	ok(t, err)
	hook, err := admin.CreateIncomingWebhook.Call(t.Context(), owner, admin.CreateIncomingWebhookArgs{Room: name, Name: "Alerts"})
	ok(t, err)
	return hook
}

func deleteWebhook(t *testing.T, c *client.Client, name, id string, want bool) {
	t.Helper()
	if deleted, err := admin.DeleteIncomingWebhook.Call(t.Context(), c, admin.DeleteIncomingWebhookArgs{Room: name, ID: id}); err != nil || deleted != want {
		t.Errorf("deleting a webhook of %s: %t, %v", name, deleted, err)
	}
}

func TestIncomingWebhookAnswersAsSlack(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		d, ann := w.SignInDesk(0), w.DialForTest("ann", 0)
		hook := newWebhook(t, ann, "ops")
		last := func() client.Event { all := w.Events(ann, "ops"); return all[len(all)-1] }
		const form = "application/x-www-form-urlencoded"
		for _, c := range []struct{ kind, body, want string }{
			{"application/json", `{"text":"see <https://a.test/x|this>","channel":"#other","username":"ann"}`, "see [this](https://a.test/x)"},
			{form, `{"text":"100% + more"}`, "100% + more"},
			{form, "payload=" + url.QueryEscape(`{"attachments":[{"text":"a+b"}]}`), "a+b"},
			{form, `payload={"text":"up; again"}`, "up; again"},
			{"multipart/form-data; boundary=b", "--b\r\nContent-Disposition: form-data; name=payload\r\n\r\n" + anAlert + "\r\n--b--\r\n", "alert"},
			{"", `{"blocks":[{"type":"section","text":{"type":"mrkdwn","text":"*bold*"}}]}`, "**bold**"},
			{"", `{"text":"` + strings.Repeat("é", room.ContentBytes) + `"}`, "é…"},
			{"", `{"text":"<!here> <@ann>"}`, "@ann"},
		} {
			d.PostsAs("200 ok$", hook.Path, c.kind, c.body)
			if e := last(); !strings.HasSuffix(e.Content, c.want) || e.User != hook.User {
				t.Errorf("%.80s: %s posted %.80q, want %q", c.body, e.User, e.Content, c.want)
			}
		}
		end := last()
		if end.Detail == nil || end.Detail.Everyone != client.RoleMember || fmt.Sprint(end.Detail.Mentions) != "[ann]" {
			t.Errorf("the mentions are %+v", end.Detail)
		}
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		for body, want := range map[string]string{
			"": "400 invalid_payload", "{": "400 invalid_payload", "text=x": "400 invalid_payload", "{}": "400 no_text",
			`{"text":"darn"}`: "403 action_prohibited", strings.Repeat(" ", 257<<10): "413",
		} {
			d.Posts(want, hook.Path, body)
		}
		d.Posts("403 invalid_token", hook.Path+"A", anAlert)
		d.Posts("404 no_service", strings.Replace(hook.Path, "demo", "other", 1), anAlert)
		if last().Seq != end.Seq || strings.Contains(log.String(), hook.Path[len(hook.Path)-20:]) {
			t.Error("a refused request has posted, or the secret is in the log")
		}
		simcluster.Say(t, ann, client.Message{Room: "ops", Kind: client.KindDelete})
		d.Posts("410 channel_is_archived", hook.Path, anAlert)
	})
}

func TestIncomingWebhookRightsAndLimits(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann, bob := w.SignInDesk(0), w.DialForTest("ann", 0), w.DialForTest("bob", 0)
		hook, other := newWebhook(t, ann, "ops"), newWebhook(t, bob, "shed")
		asks := func(want string, p relay.Peer, what string, args ...string) {
			t.Helper()
			p.App = "demo"
			if _, err := w.AskAs(p, "rooms.webhooks"+what, args...); wire.Code(err) != want {
				t.Errorf("%s%s %.40q: %v, want %q", p.User, what, args, err, want)
			}
		}
		owner, member := relay.Peer{User: "ann"}, relay.Peer{User: "bob"}
		d.Calls("200", "", "AddMember", `{"room":"ops","user":"bob"}`)
		for want, p := range map[string]relay.Peer{wire.CodeForbidden: member, wire.CodeNotFound: {User: "cy"}} {
			asks(want, p, "", "ops")
			asks(want, p, ".create", "ops", "x")
			asks(want, p, ".delete", "ops", hook.ID)
		}
		deleteWebhook(t, bob, "shed", hook.ID, false)
		asks(wire.CodeForbidden, relay.Peer{User: "ann", Lacks: grant.Send}, ".create", "ops", "x")
		asks(wire.CodeBadRequest, owner, ".create", "ops", " ")
		asks(wire.CodeBadRequest, owner, ".create", room.DirectID("ann", "bob"), "x")
		asks(wire.CodeBadRequest, member, ".create", "shed", "x", "http://a.test/x.png")
		asks("", member, ".create", "shed", "CI", base64.StdEncoding.EncodeToString(simcluster.AvatarFile(t, 1)))
		list, err := bob.Query(t.Context(), "rooms.webhooks", "shed")
		d.Matching(`.*"name":"CI","avatar":"/[^"]+","creator":"bob","created_ms":\d+\}`, fmt.Sprint(string(list), err))

		for range 19 {
			asks("", owner, ".create", "ops", "x")
		}
		asks(wire.CodeTooMany, owner, ".create", "ops", "x")
		for range 120 {
			d.Posts("200", hook.Path, anAlert)
			d.Posts("403", other.Path+"A", anAlert) // guesses do not use up the limit
		}
		takes := func(path string) time.Duration {
			start := time.Now()
			for range 5 {
				d.Posts("200", path, anAlert)
			}
			return time.Since(start)
		}
		if limited, free := takes(hook.Path), takes(other.Path); limited < 4*time.Second || free > time.Second {
			t.Errorf("five posts take %v above the rate, and %v below it", limited, free)
		}
		deleteWebhook(t, ann, "ops", hook.ID, true)
		d.Posts("404 no_service", hook.Path, anAlert)
		asks(wire.CodeRateLimited, owner, ".create", "ops", "x")
	})
}

func TestIncomingWebhookNeedsItsCreatorAsAdmin(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann, bob := w.SignInDesk(0), w.DialForTest("ann", 0), w.DialForTest("bob", 0)
		for name, loss := range map[string]client.Message{
			"banned":  {Kind: client.KindBan, Detail: &client.Detail{Subject: "bob"}},
			"removed": {Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}},
			"demoted": {Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleMember}},
		} {
			kept := newWebhook(t, ann, name)
			d.Calls("200", "", "AddMember", `{"room":"`+name+`","user":"bob"}`)
			simcluster.Say(t, ann, client.Message{Room: name, Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleAdmin}})
			hook, err := admin.CreateIncomingWebhook.Call(t.Context(), bob, admin.CreateIncomingWebhookArgs{Room: name, Name: "CI"})
			ok(t, err)
			d.Posts("200", hook.Path, anAlert)
			loss.Room = name
			simcluster.Say(t, ann, loss)
			d.Posts("403 action_prohibited", hook.Path, anAlert)
			d.Posts("200", kept.Path, anAlert)
			deleteWebhook(t, ann, name, hook.ID, true)
		}
	})
}

func TestIncomingWebhookOfUserDuringFailover(t *testing.T) {
	inRevocationWorld(t, geo.SurviveNode, nil, func(t *testing.T, w *simcluster.World, _ []*accessPoint) {
		hook := newWebhook(t, w.DialForTest("ann", 0), "ops")
		leaders, _ := w.LeadersAndTerms()
		leader, survivor := leaders[len(leaders)-1], 0
		if w.Peers[0].ID == leader {
			survivor = 1
		}
		d := w.SignInDesk(survivor)
		d.Posts("200", hook.Path, anAlert)
		w.Kill(leader, 0)
		d.Posts("200", hook.Path, anAlert)
	})
}

func TestIncomingWebhooksAfterErasureAndRestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann, leaver := w.SignInDesk(0), w.DialForTest("ann", 0), w.DialForTest("leaver", 0)
		kept, deleted, orphan, erased := newWebhook(t, ann, "kept"), newWebhook(t, ann, "a"), newWebhook(t, leaver, "b"), newWebhook(t, ann, "c")
		newWebhook(t, ann, "closed-room")
		d.Posts("200", erased.Path, anAlert)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		older := w.MustBackUp(archive)
		deleteWebhook(t, ann, "a", deleted.ID, true)
		simcluster.Say(t, ann, client.Message{Room: "closed-room", Kind: client.KindDelete})
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "leaver")
		simcluster.EraseUser(t, simcluster.Operating{World: w}, erased.User)
		if strings.Contains(simcluster.Texts(t, ann, "c"), "alert") {
			t.Error("an erased webhook's message remains")
		}
		simcluster.CloseAll(ann, leaver)
		forgets := func(text string, within time.Duration) {
			time.Sleep(within)
			if stored, _, err := w.First().Store().Get("demo", "incoming-webhooks"); err != nil || strings.Contains(string(stored), text) {
				t.Errorf("%s is still stored: %s, %v", text, stored, err)
			}
		}
		forgets("leaver", time.Minute)
		forgets("closed-room", time.Hour)
		w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, older, backup.RestoreOptions{})
		d = w.SignInDesk(0)
		d.Posts("200", kept.Path, anAlert)
		for _, ended := range []admin.IncomingWebhook{deleted, orphan, erased} {
			d.Posts("404 no_service", ended.Path, anAlert)
		}
	})
}

func TestIncomingWebhooksAtOfflineSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		cloud, box, ann := w.SignInDesk(simcluster.ViaCloud), w.SignInDesk(simcluster.ViaBox), w.DialForTest("ann", simcluster.ViaBox)
		local, remote := newWebhook(t, ann, "plant/alarms"), newWebhook(t, ann, "ops")
		cloud.Posts("200", local.Path, anAlert)
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		box.Posts("200", local.Path, anAlert)
		box.Posts("503", remote.Path, anAlert)
		deleteWebhook(t, ann, "plant/alarms", local.ID, true)
		box.Posts("404", local.Path, anAlert)
		w.Net.Heal()
		time.Sleep(time.Minute)
		cloud.Posts("404", local.Path, anAlert)
		box.Posts("200", remote.Path, anAlert)

		_, err := simcluster.OperateOn(w.World, cloud.Node, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		cloud.Posts("404", remote.Path, anAlert)
	})
}

// What a device has created meets the losses of TestRevocationMatrix, at another node.
func TestRevocationOfWebhooksAndInvitations(t *testing.T) {
	type statuses struct{ webhook, invitation string }
	wants := map[string]statuses{
		"user-erased": {"404", "401"}, "user-revoked": {"404", "401"}, "user-suspended": {"404", "401"}, "inviter-leaked": {"404", "401"},
		"app-deleted": {"404", "401"}, "app-recreated": {"404", "401"}, "device-signed-out": {"200", "401"},
		"other-user-suspended": {"200", "200"}, "other-device-signed-out": {"200", "200"}, "key-deleted": {"200", "200"},
	}
	inRevocationWorld(t, geo.SurviveNode, simcluster.NewProvider(), func(t *testing.T, w *simcluster.World, _ []*accessPoint) {
		for _, loss := range authorityLosses {
			want, applies := wants[loss.name]
			if !applies {
				continue
			}
			delete(wants, loss.name)
			loss.holder = "device"
			h := newAccessHolder(w, loss)
			h.edit("apps.set", "user_invites=yes")
			h.desk().Calls("200", h.token, "CreateRoom", `{"room":"ops","access":"ACCESS_GROUP"}`)
			alice := relay.Peer{App: h.app.Name, User: "alice", SignIn: h.device.ID(), Signer: directory.Fingerprint(h.app.Keys[0].Secret)}
			answer, err := w.AskAs(alice, "rooms.webhooks.create", "ops", "CI")
			ok(t, err)
			hook, err := admin.CreateIncomingWebhook.Decode([]byte(answer))
			ok(t, err)
			link, invitation := sponsors(h.desk(), "200", "link", h.device, ""), sponsors(h.desk(), "200", "invite", h.device, "Bo")
			other := simcluster.SignInDesk{World: w, Node: "fra-2 after " + loss.name, API: w.Backend(w.Key, simcluster.Server, 1)}
			other.Posts("200", hook.Path, anAlert)
			h.apply(h)
			time.Sleep(2 * time.Second)
			other.Posts(want.webhook, hook.Path, anAlert)
			other.Asks(want.invitation, "redeem", link.Code)
			other.Asks(want.invitation, "redeem", invitation.Code)
		}
		if len(wants) > 0 {
			t.Errorf("there are no such losses: %v", wants)
		}
	})
}
