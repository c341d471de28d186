package privacy_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// mailedTo returns the subjects and texts of all mails to a user.
func mailedTo(w *simcluster.World, user string) (all string) {
	for _, m := range w.Mail.To(simcluster.EmailOf(user)) {
		all += m.Subject + "\n" + m.Text
	}
	return all
}

// checkMailed checks that odo's mails link to all rooms, and quote only the open one.
func (w *whereabouts) checkMailed(open *markedRoom, others ...*markedRoom) {
	found, mails := simcluster.Sightings{}, mailedTo(w.World, "odo")
	found.Scan("mail", mails)
	for _, name := range []string{"edit", "reply", "title"} {
		if !slices.Contains(open.places(found, name), "mail") {
			w.T.Errorf("no mail has the %s of %s:\n%s", name, open.name, mails)
		}
	}
	for _, r := range others {
		r.expectOnly("at first", found, nil)
		if !strings.Contains(mails, "?room="+url.QueryEscape(r.name)+"&") {
			w.T.Errorf("no mail links to %s:\n%s", r.name, mails)
		}
	}
}

// The inboxes are in iad, through which the restricted rooms' content may not even pass. The app's privacy
// level, which lets push quote those rooms, does not do so for mails.
func TestMailsQuoteNoRestrictedOrEncryptedRoom(t *testing.T) {
	withE2EE(t, "iad fra", func(t *testing.T, w e2eeWorld) {
		w.Add("fra", "allow=fra")
		ok(t, w.Put("eu/*", "fra", "allow=fra"))
		ok(t, w.Put("*", "iad"))
		simcluster.OperateFirst(w.World, admin.ConfigurePush,
			admin.ConfigurePushArgs{App: "demo", Change: admin.PushChange{Privacy: admin.PushPrivacyText}})
		w.SetUpMissedMail(time.Minute)
		w.VerifyEmails("odo", "kai")
		time.Sleep(simcluster.PushSettles)
		mira, odo, kai := w.device(1, "mira"), w.device(1, "odo"), w.SignIn(1, edge.Claims{User: "kai"})
		w.Rename(mira.Client, "Mira")
		setTitle := func(name string) {
			detail := &client.Detail{Key: "title"}
			m := client.Message{Room: name, Kind: client.KindSet, Content: "secret", Detail: detail}
			simcluster.Say(t, mira.Client, m)
		}
		mention := func(user string) uint64 {
			detail := &client.Detail{Mentions: []string{user}}
			return simcluster.Say(t, mira.Client, client.Message{Room: "eu/ward", Content: "secret", Detail: detail})
		}
		w.Group("eu/ward", mira.Client, odo.Client, kai)
		setTitle("eu/ward")
		mira.createGroup("vault", odo)
		setTitle("vault")
		encrypted := mira.message("vault")
		encrypted.Detail.Mentions = []string{"odo"}
		mira.sends("", encrypted)
		mention("odo")
		deleted := mention("kai")
		time.Sleep(20 * time.Second)
		w.Acked(mira.Room("eu/ward").Delete(w.Soon(), deleted))
		time.Sleep(time.Minute)

		mail := mailedTo(w.World, "odo")
		linked := strings.Contains(mail, "?room=eu%2Fward&") && strings.Contains(mail, "?room=vault&")
		quoted := strings.Contains(mail, "secret") || strings.Contains(mail, "\n>")
		if !linked || quoted || strings.Count(mail, "Mira") != 1 {
			t.Errorf("want two links, and only the author in the encrypted room:\n%s", mail)
		}
		if mail := mailedTo(w.World, "kai"); mail != "" {
			t.Errorf("a deleted message has caused a mail:\n%s", mail)
		}
	})
}
