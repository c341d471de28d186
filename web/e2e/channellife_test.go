package e2e

import "testing"

const openRoomID = `new URLSearchParams(location.search).get('room')`

// A channel is archived and reopened, and its name passes to new channels after a rename and a deletion.
func TestChannelLife(t *testing.T) {
	t.Parallel()
	n := setUp(t)
	links := n.readmeInvitations(t, "import")
	alice, bob := browse(t, "alice", links[0]), browse(t, "bob", links[1])
	for _, p := range []*tab{alice, bob} {
		p.resize(1280, 800, 1)
		p.click("Accept invitation")
		p.click("general")
	}
	bob.createChannel("lunch")
	bob.say("the first menu")
	bob.archivesAndAdministratorReopens(alice)

	bob.click("Members")
	bob.fill("Room name", "General")
	bob.click("Rename")
	bob.sees("This name is not available.")
	bob.fill("Room name", "dinner")
	bob.click("Rename")
	bob.shows(".starling-conversations", "dinner")
	bob.createChannel("lunch")
	bob.say("the second menu")
	alice.say("see #lunch")
	alice.waitFor(".starling-channel-link")

	// Alice's page still knows the second channel under this name.
	second := bob.valueOf(openRoomID)
	n.run(t, "rooms", "delete", second, "--yes", "--data", n.data)
	bob.createChannel("lunch")
	bob.say("the third menu")
	alice.click("#lunch")
	alice.shows(".starling-log", "the third menu")
	if alice.count("the first menu")+alice.count("the second menu") > 0 {
		t.Error("the new channel has the messages of an earlier one")
	}
}

func (p *tab) createChannel(name string) {
	p.t.Helper()
	before := p.valueOf(openRoomID)
	p.click("Browse channels")
	p.click("Create a channel")
	p.fill("Channel name", name)
	p.click("Create")
	p.without("dialog")
	p.until("is in the new channel", `(before) => `+openRoomID+` !== before`, before)
	p.shows(".starling-log", "created the room")
}

func (p *tab) archivesAndAdministratorReopens(admin *tab) {
	const banner = ".starling-composer .starling-banner"
	p.click("More")
	p.click("Archive for everyone")
	p.shows("dialog", "Messages stay readable")
	p.click("Archive for everyone")
	p.shows(banner, "Archived for everyone")
	p.shows(".starling-log", "archived this room for everyone")
	p.without(".starling-composer textarea")
	p.click("More")
	p.sees("Reopen for everyone")
	p.capture("channel-archived.png")
	p.dismiss()

	admin.click("Browse channels")
	admin.shows(".starling-channels li:last-child", "Archived")
	admin.without(`[aria-label="Join lunch"]`)
	admin.capture("channel-archived-browser.png")
	admin.clickOn(".starling-channels li:last-child .starling-option")
	admin.shows(".starling-log", "the first menu")
	admin.shows(banner, "Archived for everyone")
	admin.click("general")

	admin.click("Administration")
	admin.click("Channels")
	admin.shows(".starling-channels li:last-child", "Archived")
	admin.clickOn(".starling-channels li:last-child .starling-option")
	admin.shows("dialog", "This channel is archived")
	admin.capture("channel-archived-administration.png")
	admin.click("Reopen channel")
	p.say("open again")
	p.shows(".starling-log", "reopened this room for everyone")
	admin.click("Archive channel")
	p.shows(banner, "Archived for everyone")
	p.click("More")
	p.click("Reopen for everyone")
	p.without(banner)
	admin.dismiss()
}
