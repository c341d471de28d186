package e2e

import "testing"

func TestSavedUnreadAndStatus(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	pat := person{"auth0|5f7c8ec7c33c6c004bbafe82", "Pat O’Neil"}
	c.register(pat)
	c.send(jose, teamRoom, "the gate code is 4711")
	c.send(ming, direct(zoe, ming), "ask @"+pat.id, object{"mentions": object{"users": []string{pat.id}}})
	p := c.openInspected(zoe, teamRoom)
	p.shows(".starling-preview", "ask @"+pat.name)

	p.deed("the gate code is 4711", "More actions")
	p.inspectView("everyday-menu", "[role=menu]", "Save for later")
	p.click("Save for later")
	p.shows(".starling-toast", "Saved")
	p.action("the gate code is 4711", "Mark as unread")
	p.sees("Choose a conversation")
	const flagged = `(title, want) => [...document.querySelectorAll('.starling-conversations li')].some((e) =>
		e.innerText.includes(title) && !!e.querySelector('.starling-unread') === want)`
	p.until("has the room as unread", flagged, teamTitle, true)

	p.click("Saved")
	p.inspectView("saved", ".starling-saved", "4711")
	p.clickOn(".starling-saved .starling-excerpt")
	p.shows("[data-target]", "4711")
	p.action("the gate code is 4711", "Remove from saved")
	p.shows(".starling-saved", "Messages that you save")
	p.click("Chats")
	p.until("has read the room", flagged, teamTitle, false)

	other := c.open(ming, direct(zoe, ming))
	p.settings()
	p.click("Set a status")
	p.click("🌴 On vacation")
	p.script("chooses an hour", `document.querySelector('select[name=duration]').selectedIndex = 1`)
	p.inspectView("status", "dialog", "Show it")
	p.click("Save")
	other.shows(".starling-header", "🌴 On vacation")
	other.script("waits for an hour", `{ const now = Date.now; Date.now = () => now() + 3_700_000; undefined }`)
	other.until("sees the status end", `() => !document.body.innerText.includes('🌴')`)
	p.waitFor(".starling-self .starling-status")
	p.settings()
	p.click("Set a status")
	p.click("Clear status")
	p.without(".starling-status")
}
