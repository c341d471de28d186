package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// openOnPhone is open at the size of a phone.
func (c *chatApp) openOnPhone(who person, room string) *tab {
	c.t.Helper()
	p := c.open(who, room)
	p.do("has a phone", chromedp.EmulateViewport(390, 800, chromedp.EmulateMobile, chromedp.EmulateTouch))
	p.without(`button[aria-label=Members]`) // it moves into the menu
	return p
}

// without waits until no element matches a selector.
func (p *tab) without(selector string) {
	p.t.Helper()
	p.until("has no "+selector, `(selector) => !document.querySelector(selector)`, selector)
}

func (p *tab) goBack() { p.t.Helper(); p.do("goes back", js(`history.back()`)) }

func TestBackClosesTheTopView(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	c.send(ming, teamRoom, "at noon", object{"thread": c.send(jose, teamRoom, "lunch?")})
	p := c.openOnPhone(zoe, "")
	p.click(teamTitle)
	p.click("1 reply")
	p.onlyPane("side")
	p.click(ming.name)
	p.shows("dialog", ming.name)
	p.goBack()
	p.without("dialog")
	p.onlyPane("side")
	p.goBack()
	p.onlyPane("room")
	p.click("Search this conversation")
	p.onlyPane("start")
	p.goBack()
	p.onlyPane("room")
	p.goBack()
	p.onlyPane("start")

	// A view that a button or a reload has closed takes no press.
	for _, closeThread := range []func(){func() { p.click("Close thread") }, p.reload} {
		p.click(teamTitle)
		p.click("1 reply")
		p.onlyPane("side")
		closeThread()
		p.shows(".starling-room", "lunch?")
		p.onlyPane("room")
		p.goBack()
		p.onlyPane("start")
	}

	list := evaluate[int](p, `navigation.currentEntry.index`)
	p.click(teamTitle)
	p.click("More")
	p.click("Members")
	p.click("Close")
	p.click("Back")
	p.until("is at the list's entry again", `(list) => navigation.currentEntry.index === list`, list)
	p.onlyPane("start")
}
