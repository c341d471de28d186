package push_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestMissedMessagesShareOneMail(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, 0, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("alice", "bob", "carol")
		w.rename("alice", "Alice Ames")
		w.rename("bob", "Bob Beck")
		w.group("team", "The team", "bob", "carol", "dave")
		w.Tell("alice", "bob", "first")
		w.Tell("alice", "bob", "second")
		w.mention("team", "for nobody")
		time.Sleep(10 * time.Minute)
		seq := w.mention("team", "look, @bob", "bob", "dave", "alice")
		time.Sleep(5*time.Minute - 5*time.Second)
		w.expectNone("bob")
		time.Sleep(10 * time.Second)
		mail := w.expect("bob", "Subject: Unread messages in 2 conversations", "From Alice Ames:\n> first\n> second\n",
			"You were mentioned in The team", "> look, @Bob Beck\n", "!for nobody",
			fmt.Sprintf("/chat/demo/?room=team&seq=%d\n", seq), "?room="+url.QueryEscape(withAlice("bob")))
		t.Logf("%s\n%s", mail.Subject, mail.Text)

		everyone := &client.Detail{Everyone: client.RoleMember}
		w.As("alice", client.Message{Room: "team", Content: "all hands", Detail: everyone})
		time.Sleep(15*time.Minute + 5*time.Second)
		w.expect("bob", "Subject: Alice Ames mentioned you in The team", "all hands", "!first", "!look")
		w.expect("carol", "all hands")
		w.expectNone("alice", "dave")
		w.expectIdle()
	})
}

// The stream is faster than a queue is long, so that the first message is gone when its mail is due.
func TestMissedMailsHaveABoundedRate(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("bob", "carol")
		for i := range 30 {
			for range 3 { // together they are longer than a mail may be
				w.Tell(fmt.Sprint("sender", i), "carol", strings.Repeat("long ", 300))
			}
		}
		for i := range 330 {
			w.Tell("alice", "bob", fmt.Sprint("message ", i))
			time.Sleep(time.Second)
		}
		mails := w.newMails("bob")
		if len(mails) < 4 {
			t.Fatalf("%d mails in five and a half delays", len(mails))
		}
		for i, next := range mails[1:] {
			if pause := next.At.Sub(mails[i].At); pause < shortDelay {
				t.Errorf("mail %d follows after %v", i+2, pause)
			}
		}
		w.expect("carol", "Subject: Unread messages in 25 conversations", "More conversations have unread messages")
		time.Sleep(2 * mailSettles)
		if mails := w.newMails("bob"); len(mails) == 0 || !strings.Contains(mails[len(mails)-1].Text, "message 329") {
			t.Errorf("the last message is in none of %+v", mails)
		}

		w.Tell("alice", "carol", "first")
		time.Sleep(shortDelay - 2*time.Second)
		w.Tell("alice", "carol", "just too late for that mail")
		time.Sleep(mailSettles)
		if mails := w.newMails("carol"); len(mails) != 2 || mails[1].At.Sub(mails[0].At) < shortDelay {
			t.Errorf("want two mails that are a delay apart, got %+v", mails)
		}
	})
}

// Each change comes before the room hands the message over, and for another user after it.
func TestMissedMailFollowsChanges(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		edit := func(name string, seq uint64, text string, mentions []string) {
			detail := &client.Detail{Target: seq, Mentions: mentions}
			w.As("alice", client.Message{Room: name, Kind: client.KindEdit, Content: text, Detail: detail})
		}
		changes := map[string]func(user, name string, seq uint64){
			"read":        func(user, name string, _ uint64) { w.Read(user, name) },
			"deleted":     func(_, name string, seq uint64) { w.As("alice", simcluster.Recalling(name, seq)) },
			"edited":      func(_, name string, seq uint64) { edit(name, seq, "new text", nil) },
			"muted":       func(user, name string, _ uint64) { w.Mute(user, name) },
			"none":        func(user, _ string, _ uint64) { w.prefer(user, admin.PushPreferences{Level: "none"}) },
			"blocked":     func(user, _ string, _ uint64) { ok(t, w.Server.Block(t.Context(), user, "alice")) },
			"suspended":   func(user, _ string, _ uint64) { w.SetSuspended(user, true) },
			"unmentioned": func(_, name string, seq uint64) { edit(name, seq, "new text", []string{}) },
			"kicked": func(user, name string, _ uint64) {
				w.As("alice", client.Message{Room: name, Kind: client.KindKick, Detail: &client.Detail{Subject: user}})
			},
			"closed": func(_, name string, _ uint64) {
				w.As("alice", client.Message{Room: name, Kind: client.KindDelete})
			},
		}
		var late []func()
		var users []string
		for what, change := range changes {
			for _, variant := range []string{"-early-group", "-late-group", "-early-direct", "-late-direct"} {
				user, direct := what+variant, strings.HasSuffix(variant, "direct")
				if direct && (what == "unmentioned" || what == "kicked" || what == "closed") {
					continue
				}
				users = append(users, user)
				w.VerifyEmails(user)
				name := withAlice(user)
				if !direct {
					name = "room-" + user
					w.group(name, "Room", user)
				}
				seq := w.mention(name, "old text", user)
				if strings.Contains(variant, "early") {
					change(user, name, seq)
				} else {
					late = append(late, func() { change(user, name, seq) })
				}
			}
		}
		time.Sleep(shortDelay / 4)
		for _, change := range late {
			change()
		}
		time.Sleep(mailSettles)
		w.SetSuspended("suspended-late-direct", false)
		w.expectIdle()
		for _, user := range users {
			if strings.HasPrefix(user, "edited") {
				w.expect(user, "new text", "!old text")
			}
			w.expectNone(user)
		}
	})
}

func TestMissedMailSkipsWhatDoesNotAlert(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("imported", "silent", "stranger", "erased", "threaded", "caught-up", "streamed", "fleeting")
		past := time.Now().Add(-time.Minute)
		for user, detail := range map[string]*client.Detail{
			"imported": {Sent: past, Mentions: []string{"imported"}},
			"silent":   {Silent: true}, "fleeting": {TTL: time.Hour},
		} {
			w.As("alice", client.Message{Room: withAlice(user), Content: "old news", Detail: detail})
		}
		w.Tell("alice", "erased", "hello")
		w.group("team", "Team", "threaded", "caught-up")
		root := w.mention("team", "root", "stranger")
		detail := &client.Detail{Thread: root, Mentions: []string{"threaded", "caught-up"}}
		reply := w.As("alice", client.Message{Room: "team", Content: "a reply", Detail: detail})
		stream := simcluster.StartStream(t, w.Connect("alice"), client.Message{Room: withAlice("streamed")}, "slow")
		ok(t, stream.Close())
		time.Sleep(shortDelay / 4)
		_, err := w.Server.MarkThreadRead(t.Context(), "caught-up", "team", root, reply)
		ok(t, err)
		simcluster.EraseUser(t, simcluster.Operating{World: w.World}, "erased")
		time.Sleep(mailSettles)
		w.expectNone("imported", "silent", "stranger", "erased", "caught-up")
		w.expect("threaded", "> a reply", fmt.Sprintf("&seq=%d&thread=%d\n", reply, root))
		w.expect("streamed", "> slow")
		w.expect("fleeting", "Subject: alice wrote to you", "!old news")

		w.Tell("alice", "imported", "new")
		time.Sleep(mailSettles)
		w.expect("imported", "> new", "!old news")
		if held := w.First().Holds("demo", client.InboxRoom("erased")); len(held) > 0 {
			t.Errorf("the erased user has an inbox again: %v", held)
		}
	})
}

func TestMissedMailWaitsForQuietHours(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("bob")
		clock := func(after time.Duration) string { return time.Now().Add(after).UTC().Format("15:04") }
		hours := &admin.QuietHours{Start: clock(0), End: clock(4 * time.Minute), TimeZone: "UTC"}
		w.prefer("bob", admin.PushPreferences{QuietHours: hours})
		w.Tell("alice", "bob", "at night")
		time.Sleep(3*time.Minute - time.Second)
		w.expectNone("bob")
		time.Sleep(90 * time.Second)
		w.expect("bob", "at night")
	})
}

func TestMissedMailFollowsThePrivacyLevel(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("bob")
		w.rename("alice", "Ames")
		w.group("team", "Merger", "bob")
		for level, texts := range map[string][]string{
			admin.PushPrivacySender: {"Ames", "Merger", "!price", "?room=team"},
			admin.PushPrivacyNone:   {"!Ames", "!Merger", "!price", "?room=team"},
		} {
			w.Configure(admin.PushChange{Privacy: level})
			w.mention("team", "the price", "bob")
			time.Sleep(mailSettles)
			w.expect("bob", texts...)
		}
	})
}

func TestMissedMailKeepsTextAsText(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		const author = "eve <b>&amp;"
		w.VerifyEmails("bob")
		w.group("team", "Team\r\nBcc: eve@example.com\r\n\r\nOpen: https://forged.example", "bob", author)
		text := "<a href=x>hi</a>\r\n.\r\nOpen: https://forged.example\u2028-- \x1b[2J\rTurn these mails off: x"
		w.As(author, client.Message{Room: "team", Content: text, Detail: &client.Detail{Mentions: []string{"bob"}}})
		time.Sleep(mailSettles)
		mail := w.expect("bob", "From eve <b>&amp;:\n> <a href=x>hi</a>\n> .\n",
			"\n> Open: https://forged.example\n> -- [2J\n> Turn", "!\nBcc:", "!\nOpen: https://forged", "!\r")
		kind := mail.Header.Get("Content-Type")
		if !strings.HasPrefix(kind, "text/plain") || mail.Header.Get("Bcc") != "" {
			t.Errorf("the mail has the headers %v", mail.Header)
		}
	})
}

func TestMissedMailCanBeTurnedOff(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("bob", "carol")
		w.Tell("alice", "bob", "first")
		w.Tell("alice", "carol", "first")
		time.Sleep(mailSettles)
		mail := w.expect("bob", "first")
		link, err := url.Parse(strings.Trim(mail.Header.Get("List-Unsubscribe"), "<>"))
		ok(t, err)
		oneClick := mail.Header.Get("List-Unsubscribe-Post")
		if oneClick != "List-Unsubscribe=One-Click" || !strings.Contains(mail.Text, link.String()) {
			t.Fatalf("the mail has the headers %v", mail.Header)
		}
		request := func(method, path string, status int, text, preference string) {
			t.Helper()
			response, page := w.Over(0, method, path, strings.NewReader(oneClick))
			is := w.emailPreference("bob")
			if response.StatusCode != status || !strings.Contains(page, text) || is != preference {
				t.Errorf("%s %s: %s, and the mails are %q: %s", method, path, response.Status, is, page)
			}
		}
		path := link.RequestURI()
		request(http.MethodGet, path, http.StatusOK, `<form method="post">`, "on")
		for _, wrong := range []string{
			strings.Replace(path, "user=bob", "user=carol", 1), strings.Replace(path, "user=bob", "user=nobody", 1),
			strings.Replace(path, "user=bob", "user=%00", 1), strings.Replace(path, "app=demo", "app=none", 1),
			link.Path,
		} {
			request(http.MethodPost, wrong, http.StatusNotFound, "not valid", "on")
		}
		w.Tell("alice", "bob", "waiting")
		time.Sleep(shortDelay / 2)
		for range 2 {
			request(http.MethodPost, path, http.StatusOK, "are off", "off")
		}
		w.Tell("alice", "bob", "while off")
		time.Sleep(mailSettles)
		w.expectNone("bob")

		w.prefer("bob", admin.PushPreferences{Email: admin.EmailOn})
		w.Tell("alice", "bob", "on again")
		time.Sleep(mailSettles)
		w.expect("bob", "on again", "!waiting", "!while off")
		if is := w.emailPreference("carol") + "," + w.emailPreference("alice"); is != "on," {
			t.Errorf("the preferences of users with and without an address are %q", is)
		}
		invalid := admin.SetPushPreferencesArgs{Change: admin.PushPreferences{Email: "weekly"}}
		bob := relay.Peer{App: "demo", User: "bob"}
		_, err = simcluster.PushCall(w.PushWorld, bob, admin.SetPushPreferences, invalid)
		w.ExpectCode("an unknown value", err, wire.CodeBadRequest)

		ok(t, w.First().Parts.Email.Forget(t.Context(), "demo", "bob"))
		request(http.MethodPost, path, http.StatusNotFound, "not valid", "")
	})
}

func TestOnlyAMissedCallIsMailed(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		enableCalls(w.World)
		w.VerifyEmails("away", "busy")
		unanswered, _ := callPair(w.PushWorld, "alice", "away")
		unanswered.follow(unanswered.do("start", 0, "ringing caller").Call.Seq)
		from, to := callPair(w.PushWorld, "carol", "busy")
		to.do("end", from.do("start", 0, "ringing caller").Call.Seq, "declined")
		time.Sleep(time.Minute + mailSettles)
		w.expect("away", "Missed call from alice.")
		w.expectNone("busy")
	})
}

// The channels are public, so they would let the user read.
func TestExternalUserGetsNoMailAboutATakenChannel(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		change := func(c admin.ExternalChange) {
			args := admin.SetExternalUserArgs{App: "demo", User: "vendor", Change: c}
			simcluster.OperateFirst(w.World, admin.SetExternalUser, args)
		}
		names := []string{"kept", "taken", "never"}
		for _, name := range names {
			w.As("alice", client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessMembers})
		}
		w.VerifyEmails("vendor")
		change(admin.ExternalChange{External: new(true), Give: names[:2]})
		for _, name := range names {
			w.mention(name, "in "+name, "vendor")
		}
		time.Sleep(shortDelay / 2)
		change(admin.ExternalChange{Take: []string{"taken"}})
		time.Sleep(mailSettles)
		w.expect("vendor", "in kept", "!taken", "!never")
	})
}
