package e2e

import "testing"

// rooms waits until the list has exactly these conversations, in this order.
func (p *tab) rooms(want ...string) {
	p.t.Helper()
	p.until("sees the rooms", `(want) => [...document.querySelectorAll('.starling-conversations .starling-title')].map((e) => e.innerText.trim()).join() === want.join()`, want)
}

// Pinned conversations come first, those in the archive have a place of their own, and colours stay
// as they were chosen.
func TestMarks(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab := c.open(zoe, c.group("garden", zoe))
	zoeTab.say("roses")
	zoeTab.sees("roses")
	zoeTab.script("goes to the team", `history.pushState(null, '', '?room=`+teamRoom+`'); dispatchEvent(new PopStateEvent('popstate'))`)
	zoeTab.shows("h1", teamTitle)
	zoeTab.say("hello")
	zoeTab.rooms(teamTitle, "garden")
	zoeTab.click("garden")
	zoeTab.click("More")
	zoeTab.click("Pin to top")
	zoeTab.rooms("garden", teamTitle)
	zoeTab.click("More")
	zoeTab.click("Archive")
	zoeTab.rooms(teamTitle)
	zoeTab.click("Theme: system")
	zoeTab.click("Theme: light")
	zoeTab.reload()
	zoeTab.sees("Archived")
	zoeTab.rooms(teamTitle)
	zoeTab.until("sees it dark", `() => getComputedStyle(document.body).backgroundColor === 'rgb(21, 23, 28)'`)
	zoeTab.click("Archived")
	zoeTab.rooms("garden")
	zoeTab.click("garden")
	zoeTab.click("More")
	zoeTab.click("Unarchive")
	zoeTab.click("Chats")
	zoeTab.rooms("garden", teamTitle)
}
