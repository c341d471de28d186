package e2e

import (
	"regexp"
	"testing"
)

// A user follows a mail to its message, unsubscribes through the mail, and turns the mails on again in the chat.
func TestMissedMessageMail(t *testing.T) {
	t.Parallel()
	const address = "zoe@example.com"
	c := startChat(t, allowMailpit...)
	mails := startMailpit(t, c.node, "--delay", "2s", "--url", c.url)
	link := func(m mail, pattern string) string {
		t.Helper()
		found := regexp.MustCompile(`https://\S+` + pattern + `\S+`).FindString(m.Text)
		if found == "" {
			t.Fatalf("the mail has no link with %s: %s", pattern, m.Text)
		}
		return found
	}
	c.cli("apps", "invite", "myapp", zoe.id, "--email", address)
	p := browseWithoutPush(t, c.node, link(mails.await(address, "#invite="), "#invite="))
	p.resize(1360, 800, 1)
	p.click("Accept invitation")
	p.sees(teamTitle)
	p.goTo("about:blank")

	c.send(ming, direct(zoe, ming), "<b>are you</b>\nthere?")
	missed := mails.await(address, "> <b>are you</b>")
	if want := ming.name + " wrote to you"; missed.Subject != want {
		t.Errorf("the subject is %q, want %q", missed.Subject, want)
	}
	p.goTo(mails.page(missed))
	p.sees("there?")
	p.capture("missed-mail.png")
	p.goTo(link(missed, "/unsubscribe"))
	p.sees("Turn off mails about unread messages?")
	p.capture("missed-unsubscribe.png")
	p.click("Turn off")
	p.sees("Mails about unread messages are off")

	const box = `[...document.querySelectorAll('label')].find((l) => l.textContent.startsWith('Email me'))?.control`
	const isSaved = `(on) => ` + box + `?.checked === on && !document.querySelector('fieldset[aria-busy=true]')`
	p.goTo(link(missed, `\?room=`))
	p.shows(".starling-log", "there?")
	p.settings()
	p.until("sees that the mails are off", isSaved, false)
	p.script("turns them on", box+`.click(); `+box+`.scrollIntoView()`)
	p.until("sees that the mails are on", isSaved, true)
	p.capture("missed-settings.png")
	p.goTo("about:blank")
	c.send(jose, direct(zoe, jose), "back again")
	mails.await(address, "> back again")
}
