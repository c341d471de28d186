package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// A company is a team in its first week. It has no node, so nobody can run a command.
type company struct {
	t     *testing.T
	mails *mailpit
	page  string // the address of the chat
	alice *tab   // the administrator
}

// After the operator's set-up, a company of forty does everything in the browser and by mail.
func TestFirstWeek(t *testing.T) {
	t.Parallel()
	n := setUp(t, allowMailpit...)
	link := n.readmeInvitations(t, "import")[0]
	c := &company{t: t, mails: startMailpit(t, n, "--delay", "2s"), alice: browse(t, "alice", link)}
	c.page, _, _ = strings.Cut(link, "#")
	c.alice.resize(1280, 800, 1)
	c.alice.click("Accept invitation")

	c.inviteForty()
	c.alice.click("general")
	c.returnByEmail()
	c.returnByRecoveryCode()
	c.workWithSupplier()
}

// showMail waits for a mail, and takes a picture of it.
func (c *company) showMail(address, part, picture string) mail {
	c.t.Helper()
	got := c.mails.await(address, part)
	reader := browse(c.t, address, c.mails.page(got))
	reader.sees(got.Subject)
	reader.shoot("week-mail-"+picture+".png", 1100, 600)
	return got
}

func (c *company) accept(name string, invitation mail) *tab {
	c.t.Helper()
	p := browse(c.t, name, invitationLink.FindString(invitation.Text))
	p.resize(1280, 800, 1)
	p.click("Accept invitation")
	return p
}

func (c *company) paste(list string) {
	c.t.Helper()
	c.alice.click("Administration")
	c.alice.click("Invite a list of people")
	c.alice.fill("Names and email addresses", list)
	c.alice.click("Check the list")
}

func (c *company) inviteForty() {
	rows := []string{"Name\tEmail", "Ines Duarte\tines@example.com", "Omar Haddad\tomar@example.com"}
	for i := 3; i <= 40; i++ {
		rows = append(rows, fmt.Sprintf("Person %02d\tperson%d@example.com", i, i))
	}
	c.paste(strings.Join(rows, "\r\n"))
	c.alice.click("Invite 40")
	c.alice.shows("dialog", "Mailed: 40. Links: 0. Failed: 0.")
	c.alice.capture("week-invited.png")
	c.alice.click("Done")
	c.alice.click("Close")
	for _, row := range rows[1:] {
		_, address, _ := strings.Cut(row, "\t")
		if got := c.mails.to(address); len(got) != 1 || !invitationLink.MatchString(got[0].Text) {
			c.t.Errorf("%s has the mails %q, want one invitation", address, got)
		}
	}
}

// returnByEmail has Ines lose her browser, miss a mention, and sign in with a mailed code.
func (c *company) returnByEmail() {
	const address, question = "ines@example.com", "is <b>Friday</b> fine?"
	lost := c.accept("ines", c.showMail(address, "#invite=", "invitation"))
	lost.click("Not now")
	lost.click("general")
	lost.say("Hello from Lisbon.")
	c.alice.shows(".starling-log", "Hello from Lisbon.")
	lost.goTo("about:blank")

	c.alice.mention(person{name: "Ines Duarte"}, question)
	c.showMail(address, question, "missed")

	ines := browse(c.t, "ines again", c.page)
	ines.resize(1280, 800, 1)
	ines.click("Email me a code")
	ines.fill("Email address", address)
	ines.click("Send code")
	code := regexp.MustCompile(`\b[0-9A-Z]{4}-[0-9A-Z]{4}\b`)
	ines.fill("Code from the email", code.FindString(c.showMail(address, "Your sign-in code", "code").Text))
	ines.click("Sign in")
	ines.shows(".starling-self", "Ines Duarte")
	ines.click("general")
	ines.shows("[data-mentioned]", question)
	ines.capture("week-returned-by-email.png")
}

func (c *company) returnByRecoveryCode() {
	lost := c.accept("omar", c.mails.await("omar@example.com", "#invite="))
	lost.click("Get a recovery code")
	code := lost.shownRecoveryCode()
	lost.click("I have saved it")
	lost.goTo("about:blank")

	omar := browse(c.t, "omar again", c.page)
	omar.click("Use a recovery code")
	omar.fill("Recovery code", code)
	omar.click("Sign in")
	if omar.shownRecoveryCode() == code {
		c.t.Error("the used recovery code was not replaced")
	}
	omar.shoot("week-returned-by-code.png", 1280, 800)
	omar.click("I have saved it")
	omar.shows(".starling-self", "Omar Haddad")
}

// workWithSupplier gives an external user one channel, and then archives that.
func (c *company) workWithSupplier() {
	const draft = "The draft is ready."
	alice := c.alice
	alice.createChannel("website")
	channel := alice.valueOf(openRoomID)
	c.paste("Sue Supplier <sue@supplier.example>")
	alice.clickOn("dialog input[name=external]")
	alice.clickOn("dialog .picker input[value=" + quote(channel) + "]")
	alice.click("Invite 1")
	alice.shows("dialog", "Mailed: 1.")
	alice.click("Done")
	alice.shows("dialog", "Omar Haddad")
	alice.capture("week-people.png")
	alice.click("Close")

	sue := c.accept("sue", c.mails.await("sue@supplier.example", "#invite="))
	sue.click("website")
	sue.say(draft)
	alice.shows(".starling-log", draft)
	alice.click("More")
	alice.click("Archive for everyone")
	alice.shows("dialog", "Messages stay readable")
	alice.click("Archive for everyone")

	sue.shows(".starling-composer .starling-banner", "Archived for everyone")
	sue.shows(".starling-log", draft)
	sue.until("sees nothing else of the company", `() => !/general|Ines|Omar|Browse/.test(document.body.innerText)`)
	sue.capture("week-archived.png")
}
