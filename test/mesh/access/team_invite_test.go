package access_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// An inviter is an administrator with a signed-in device.
type inviter struct {
	simcluster.SignInDesk
	device simcluster.SignedDevice
}

type invited struct{ User, Code, Status string }

func newInviter(w *simcluster.World, user string, node int) inviter {
	d := w.SignInDesk(node)
	x := inviter{d, d.Redeems(d.Invitation(user, ""))}
	addAdmin(w, user)
	time.Sleep(2 * time.Second)
	return x
}

// posts sends an action with further members of its body.
func (x inviter) posts(want, action, members string) string {
	x.T.Helper()
	return x.Posts(want, "/v1/sign-in/"+action, fmt.Sprintf(`{"secret":%q,%s}`, x.device.Secret, members))
}

// invites checks the status of an invitation, and that only that of a link comes with a secret.
func (x inviter) invites(status, members string) (got invited) {
	x.T.Helper()
	body := x.posts("200", "invite", members)
	_ = json.Unmarshal([]byte(body), &got) // the status shows a failure
	hasSecret := strings.Contains(body, "s1.")
	if !regexp.MustCompile("^("+status+")$").MatchString(got.Status) || hasSecret != (got.Status == "link") {
		x.T.Errorf("inviting %s: got %s, want the status %s", members, body, status)
	}
	return got
}

func someoneAt(address string) string { return fmt.Sprintf(`"name":"Someone","email":%q`, address) }

func renewing(user string) string { return fmt.Sprintf(`"renew":%q`, user) }

// mailedInvitation returns the code in the last mail to an address.
func mailedInvitation(w *simcluster.World, address string) string {
	w.T.Helper()
	mails := w.Mail.To(address)
	if len(mails) == 0 {
		w.T.Fatalf("%s has no mail", address)
	}
	pattern := regexp.MustCompile(`(?m)^https://chat\.example\.com/chat/demo/#invite=(\S+)`)
	link := pattern.FindStringSubmatch(mails[len(mails)-1].Text)
	if link == nil {
		w.T.Fatalf("the mail has no link: %s", mails[len(mails)-1].Text)
	}
	return link[1]
}

func expectVerified(w *simcluster.World, user, want string) {
	w.T.Helper()
	if got, err := w.First().Parts.Email.Address(w.T.Context(), "demo", user); err != nil || got != want {
		w.T.Errorf("%s has the address %q, %v; want %q", user, got, err, want)
	}
}

// expectInvitation checks what the administrator ann sees, such as "invited renewable".
func expectInvitation(w *simcluster.World, user, want string) {
	w.T.Helper()
	args := admin.TeamInvitationsArgs{Users: []string{user}}
	states, err := admin.TeamInvitations.Call(w.T.Context(), annAt(w, 0), args)
	ok(w.T, err)
	if got := states[0].State + map[bool]string{true: " renewable"}[states[0].Renewable]; got != want {
		w.T.Errorf("the invitation of %s is %q, want %q", user, got, want)
	}
}

func expectPeople(w *simcluster.World, want int) {
	w.T.Helper()
	page, err := admin.TeamUsers.Call(w.T.Context(), annAt(w, 0), admin.ListUsersArgs{})
	if err != nil || len(page.Users) != want {
		w.T.Errorf("the team has %+v, %v; want %d people", page.Users, err, want)
	}
}

func withMailingAdmin(t *testing.T, test func(*testing.T, *simcluster.World, inviter)) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		ann := newInviter(w, "ann", 0)
		w.SetUpEmail("demo")
		test(t, w, ann)
	})
}

func TestAdministratorInvitesFortyByMail(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		ann.posts(`200 .*"name":"Bo","email":"bo@x.org"\}\],"skipped":.*"bad_address"\}\],"email":true`,
			"read-list", `"text":"Bo <BO@x.org>; Cy <cy@>"`)
		var users []string
		for n := range 40 {
			users = append(users, ann.invites("mailed", someoneAt(fmt.Sprintf("p%d@x.org", n))).User)
		}
		if got := ann.invites("just_mailed", someoneAt("P0@X.org")).User; got != users[0] || len(w.Mail.Mails()) != 40 {
			t.Errorf("a repetition has invited %s, not %s, with %d mails", got, users[0], len(w.Mail.Mails()))
		}
		if got := w.Mail.Mails()[0].Subject; got != "Ines invites you to the chat of demo" {
			t.Errorf("the subject is %q", got)
		}
		expectInvitation(w, users[0], "invited renewable")
		expectVerified(w, users[0], "")
		first := mailedInvitation(w, "p0@x.org")
		time.Sleep(11 * time.Minute)
		ann.invites("mailed", renewing(users[0]))
		device := ann.Redeems(first)
		ann.Asks("401", "redeem", mailedInvitation(w, "p0@x.org"))
		expectVerified(w, users[0], "p0@x.org")

		ann.Asks("204", "end", device.Secret) // an account without a device is still in use
		expectInvitation(w, users[0], "accepted")
		ann.invites("exists", someoneAt("p0@x.org"))
		ann.invites("exists", renewing(users[0]))

		expectAnswer(t, annAt(w, 0), "", "team.suspend "+users[1])
		ann.invites("deactivated", someoneAt("p1@x.org"))
		expectAnswer(t, annAt(w, 0), "", "team.suspend "+users[1]+" undo")
		expectInvitation(w, users[1], "expired renewable")
		ann.invites("mailed", someoneAt("p1@x.org"))
		ann.Redeems(mailedInvitation(w, "p1@x.org"))
		expectPeople(w, 41)
	})
}

func TestFailedInvitationMailCanBeRetried(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		w.Mail.Refuse("typo@x.org")
		ann.invites("mail_refused", someoneAt("typo@x.org"))
		w.Mail.SetDown(true)
		bo := ann.invites("mail_failed", someoneAt("bo@x.org")).User
		expectInvitation(w, bo, "unsent renewable")
		w.Mail.SetDown(false)
		ann.invites("mailed", someoneAt("bo@x.org")+`,"language":"zh"`)
		if got := w.Mail.To("bo@x.org")[0].Subject; !strings.Contains(got, "邀请你") {
			t.Errorf("the subject is %q", got)
		}
		ann.Redeems(mailedInvitation(w, "bo@x.org"))
		expectVerified(w, bo, "bo@x.org")

		ann.posts("400", "invite", someoneAt("bo@x.org\r\nBcc: cy@x.org"))
		ann.posts("400", "invite", `"name":"a\nb","email":"cy@x.org"`)
		ann.posts("400", "invite", `"name":"a\u202eb","email":"cy@x.org"`)
		ann.posts("404", "invite", renewing("nobody"))
		ann.posts("400", "read-list", fmt.Sprintf(`"text":%q`, strings.Repeat("x", 256<<10)))
		expectPeople(w, 3)
	})
}

func TestInvitationLinkIsOnlyForItsFirstInviter(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		ann, di := newInviter(w, "ann", 0), newInviter(w, "di", 0)
		bo, again := ann.invites("link", someoneAt("bo@x.org")), ann.invites("link", someoneAt("bo@x.org"))
		di.invites("not_renewable", someoneAt("bo@x.org"))
		di.invites("not_renewable", renewing(bo.User))
		ann.Redeems(again.Code)
		ann.Asks("401", "redeem", bo.Code)
		ann.invites("exists", renewing(bo.User))

		const nameOnly = `"name":"Wei","nonce":"1"`
		ann.invites("link", nameOnly)
		ann.invites("link", nameOnly)
		expectPeople(w, 4)
		ann.invites("link", `"name":"Wei","nonce":"2"`)
		expectPeople(w, 5)

		cy, ed := ann.invites("link", someoneAt("cy@x.org")), ann.invites("link", someoneAt("ed@x.org"))
		w.SetUpEmail("demo")
		ann.Redeems(ed.Code)
		expectVerified(w, ed.User, "") // the inviter has seen that link
		di.invites("mailed", someoneAt("cy@x.org"))
		ann.Asks("401", "redeem", cy.Code)
		ann.Redeems(mailedInvitation(w, "cy@x.org"))
		expectVerified(w, cy.User, "cy@x.org")
	})
}

func TestAdministratorMailsNoExistingAccount(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		for _, user := range []string{"imported", "imported@x.org"} {
			ann.Calls("200", "", "UpdateProfile", fmt.Sprintf(`{"user":%q,"name":"Old"}`, user))
			expectInvitation(w, user, "none")
			ann.invites("exists", renewing(user))
			ann.posts("400", "invite", renewing(user)+`,"email":"ann@x.org"`)
		}
		ann.invites("exists", someoneAt("imported@x.org"))

		w.ConsoleOperate("apps.set", "1", "demo", "user_invites=yes")
		bob := inviter{ann.SignInDesk, ann.Redeems(ann.Invitation("bob", ""))}
		bob.posts("403", "invite", someoneAt("cy@x.org"))
		bob.posts("403", "invite", renewing("imported"))
		bob.posts("403", "read-list", `"text":"cy@x.org"`)
		if mails := w.Mail.Mails(); len(mails) > 0 {
			t.Errorf("the relay got %+v", mails)
		}
	})
}

func operatorMails(w *simcluster.World, user, address string, newOnly bool) (skipped string, _ error) {
	args := admin.MailInvitationArgs{App: "demo", User: user, Address: address, NewOnly: newOnly}
	mailed, err := simcluster.OperateOn(w, "fra-1", admin.MailInvitation, args)
	return mailed.Skipped, err
}

func expectMailing(w *simcluster.World, user, address string, newOnly bool, wantSkipped string) {
	w.T.Helper()
	before := len(w.Mail.Mails())
	skipped, err := operatorMails(w, user, address, newOnly)
	sent := len(w.Mail.Mails()) > before
	if err != nil || !strings.Contains(skipped, wantSkipped) || sent != (wantSkipped == "") {
		w.T.Errorf("mailing %s: skipped %q, sent %v, %v; want %q", user, skipped, sent, err, wantSkipped)
	}
}

func TestOperatorMailsAnInvitation(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		w.Mail.SetDown(true)
		_, outage := operatorMails(w, "bob", "typo@x.org", false)
		if outage == nil || wire.AsError(outage).Retryable || !strings.Contains(outage.Error(), "no connection") {
			t.Errorf("during an outage of the relay: %v", outage)
		}
		w.Mail.SetDown(false)
		expectMailing(w, "bob", "typo@x.org", false, "")
		expectMailing(w, "bob", "bob@x.org", false, "")
		ann.Asks("401", "redeem", mailedInvitation(w, "typo@x.org"))
		if got := ann.invites("just_mailed", someoneAt("bob@x.org")).User; got != "bob" {
			t.Errorf("the address has made the second person %s", got)
		}
		ann.Redeems(mailedInvitation(w, "bob@x.org"))
		expectVerified(w, "bob", "bob@x.org")
		for _, user := range []string{"ann", "new"} {
			if _, err := operatorMails(w, user, "bob@x.org", false); wire.Code(err) != wire.CodeConflict {
				t.Errorf("giving %s the address of bob: %v", user, err)
			}
		}

		expectMailing(w, "bob", "robert@x.org", false, "")
		expectVerified(w, "bob", "bob@x.org")
		ann.invites("exists", someoneAt("robert@x.org"))
		ann.Redeems(mailedInvitation(w, "robert@x.org"))
		expectVerified(w, "bob", "robert@x.org")

		expectMailing(w, "cy", "wrong@x.org", false, "")
		ann.Calls("200", "", "DisconnectUser", `{"user":"cy"}`)
		ann.invites("not_renewable", renewing("cy"))
		expectAnswer(t, annAt(w, 0), wire.CodeForbidden, "signins.mail demo cy 0 ann@x.org")
	})
}

func TestImportMailsOnlyUnusedAccounts(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		ann.Asks("204", "end", ann.Redeems(ann.Invitation("gone", "")).Secret)
		ann.Invitation("linked", "")
		ann.invites("mailed", someoneAt("taken@x.org"))
		expectMailing(w, "ann", "other@x.org", true, "has signed in before")
		expectMailing(w, "gone", "other@x.org", true, "has signed in before")
		expectMailing(w, "linked", "other@x.org", true, "has another invitation")
		expectMailing(w, "bob", "taken@x.org", true, "belongs to the user")

		w.Mail.SetDown(true)
		if _, err := operatorMails(w, "bob", "bob@x.org", true); err == nil {
			t.Error("the outage of the relay is no error")
		}
		w.Mail.SetDown(false)
		expectMailing(w, "bob", "bob@x.org", true, "")
		expectMailing(w, "bob", "bob@x.org", true, "still valid")
		expectMailing(w, "bob", "other@x.org", true, "has another invitation")
		ann.Redeems(ann.Invitation("bob", "")) // the account is somebody's before the mail is opened
		ann.Asks("401", "redeem", mailedInvitation(w, "bob@x.org"))
		expectVerified(w, "bob", "")
	})
}

func TestInvitedAddressAfterErasureAndRestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		ann := newInviter(w, "ann", 0)
		erased, waiting := ann.invites("link", someoneAt("bo@x.org")), ann.invites("link", someoneAt("cy@x.org"))
		ann.Redeems(ann.invites("link", someoneAt("di@x.org")).Code)
		simcluster.EraseUser(t, simcluster.Operating{World: w}, erased.User)
		if ann.invites("link", someoneAt("bo@x.org")).User == erased.User {
			t.Error("the address leads to the erased user")
		}
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		taken := w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, taken, backup.RestoreOptions{})
		ann = newInviter(w, "ann", 0)
		ann.invites("exists", someoneAt("di@x.org"))
		// The backup may be older than an acceptance, so its inviter gets no new link.
		if got := ann.invites("not_renewable", someoneAt("cy@x.org")).User; got != waiting.User {
			t.Errorf("after the restore, the address has made the second person %s", got)
		}
	})
}

func TestConcurrentInvitationsMakeOnePerson(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		ann, di := newInviter(w, "ann", 0), newInviter(w, "di", len(w.Peers)-1)
		w.SetUpEmail("demo")
		var requests sync.WaitGroup
		for _, x := range []inviter{ann, di, ann, di} {
			requests.Go(func() { x.invites("mailed|just_mailed", someoneAt("bo@x.org")) })
		}
		requests.Wait()
		time.Sleep(time.Second)
		expectPeople(w, 3)
		bo := ann.invites("just_mailed", someoneAt("bo@x.org")).User
		w.MoveDemoRoom("inbox/"+bo, "iad")
		di.Redeems(mailedInvitation(w, "bo@x.org"))
		ann.invites("exists", someoneAt("bo@x.org"))
	})
}

func TestInvitingByAddressAtASite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		d := w.SignInDesk(simcluster.ViaBox)
		ann := inviter{d, d.Redeems(d.Invitation("ann", "plant"))}
		addAdmin(w.World, "ann")
		w.SetUpEmail("demo")
		time.Sleep(5 * time.Second)
		bo := ann.invites("mailed", someoneAt("bo@x.org")).User
		w.AwaitHome(bo, "plant")
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		ann.posts("503", "invite", someoneAt("cy@x.org"))
		d.Asks("503", "redeem", mailedInvitation(w.World, "bo@x.org"))
		w.Net.Heal()
		time.Sleep(time.Minute)
		d.Redeems(mailedInvitation(w.World, "bo@x.org"))
		expectVerified(w.World, bo, "bo@x.org")
	})
}

func TestInvitingByAddressNeedsItsFeatureLevel(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease06), func(t *testing.T, w *simcluster.World) {
		ann := newInviter(w, "ann", 0)
		ann.posts("409.*feature level 7", "invite", someoneAt("bo@x.org"))
		bo := ann.invites("link", `"name":"Bo"`)
		expectInvitation(w, bo.User, "invited")
		ann.Redeems(bo.Code)
		expectInvitation(w, bo.User, "accepted")
		if _, err := annAt(w, 0).Query(t.Context(), "team.admins.add", bo.User); err == nil {
			t.Error("an administrator has appointed another below level 7")
		}
	})
}
