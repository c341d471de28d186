package e2e

import "testing"

// An administrator invites a supplier to one channel, gives her another, and makes her a full member.
func TestExternalUser(t *testing.T) {
	t.Parallel()
	n := setUp(t)
	alice := browse(t, "alice", n.readmeInvitations(t, "import")[0])
	alice.resize(1280, 800, 1)
	alice.click("Accept invitation")
	for _, name := range []string{"website", "launch"} {
		n.run(t, "rooms", "create", name, "--access", "members", "--as", "alice", "--app", "myapp", "--data", n.data)
	}
	alice.click("Administration")
	alice.click("Invite a list of people")
	alice.fill("Names and email addresses", "Sue Supplier")
	alice.click("Check the list")
	alice.clickOn("dialog input[name=external]")
	alice.clickOn(`dialog .picker input[value="website"]`)
	alice.adminView("external-invitation", "Chosen channels: 1")
	alice.click("Invite 1")
	alice.shows("dialog", "Links: 1")
	sue := browse(t, "sue", alice.valueOf(`document.querySelector('dialog textarea').value.match(/https:\S+/)[0]`))
	alice.click("Done")

	sue.resize(1280, 800, 1)
	sue.click("Accept invitation")
	sue.click("website")
	sue.say("The draft is ready.")
	sue.click("Members")
	sue.shows(".starling-side", "alice")
	sue.until("is offered nothing else",
		`() => !/general|launch|Browse channels|Leave|Invite/.test(document.body.innerText)`)
	sue.check("external-user")

	alice.adminView("external-people", "External")
	alice.click("Channels…: Sue Supplier")
	alice.clickOn(`dialog .picker input[value="launch"]`)
	alice.adminView("external-channels", "Chosen channels: 2")
	alice.click("Save")
	sue.click("launch")
	sue.say("Thank you.")

	alice.click("Close")
	alice.click("website")
	alice.shows(".starling-byline", "External")
	alice.check("external-colleague")
	alice.click("Administration")
	alice.click("Channels…: Sue Supplier")
	alice.click("Make a full member")
	alice.shows("dialog", "read all public channels")
	alice.click("Make a full member")
	sue.click("general")
	sue.shows(".starling-sidebar", "Browse channels")
}
