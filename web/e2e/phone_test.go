package e2e

import (
	"context"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// onlyPane waits until one pane is visible, and fills the width.
func (p *tab) onlyPane(name string) {
	p.t.Helper()
	p.until("sees only the pane "+name, `(name) => {
		const shown = [...document.querySelectorAll('.starling-panes > *')].filter((pane) => pane.checkVisibility({visibilityProperty: true}))
		return shown.length === 1 && shown[0].matches('.starling-' + name) && shown[0].offsetWidth === 390 && document.documentElement.scrollWidth === 390
	}`, name)
}

// longPress holds a finger on the last message until its menu opens.
func (p *tab) longPress() {
	p.t.Helper()
	touch := func(kind input.DispatchTouchEventType, points []*input.TouchPoint) chromedp.Action[chromedp.Void] {
		return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: kind, TouchPoints: points})
			return err
		})
	}
	at := evaluate[[]float64](p, `{ const {x, y} = `+lastText+`.getBoundingClientRect(); [x + 5, y + 5] }`)
	p.do("presses a message", touch(input.DispatchTouchEventTypeTouchStart, []*input.TouchPoint{{X: at[0], Y: at[1]}}),
		chromedp.WaitVisible("[role=menu]"), touch(input.DispatchTouchEventTypeTouchEnd, []*input.TouchPoint{}))
}

// choose selects a radio button or a checkbox of a setting, and waits until that is saved.
func (p *tab) choose(selector string) {
	p.t.Helper()
	p.clickOn(".starling-choices " + selector + ":enabled")
	p.waitFor("[aria-busy=false] " + selector + ":checked")
}

func TestPhone(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab, joseTab := c.open(zoe, direct(zoe, jose)), c.open(jose, direct(zoe, jose))
	zoeTab.do("has a phone", chromedp.EmulateViewport(390, 800, chromedp.EmulateMobile, chromedp.EmulateTouch))
	joseTab.say("lunch?")
	zoeTab.shows(".starling-log", "lunch?")
	zoeTab.onlyPane("room")
	zoeTab.type_("half a thought")
	zoeTab.script("gets Safari's keyboard", `Object.defineProperty(visualViewport, 'height', {value: 450}); visualViewport.dispatchEvent(new Event('resize'))`)
	zoeTab.until("has the composer above it", `() => Math.abs(document.querySelector('.starling-composer').getBoundingClientRect().bottom - 450) < 1`)
	zoeTab.reload()
	zoeTab.hasDraft("half a thought")
	zoeTab.shows(".starling-log", "lunch?")
	zoeTab.longPress()
	zoeTab.capture("long-press.png")
	zoeTab.click("Reply in thread")
	zoeTab.onlyPane("side")
	zoeTab.sayIn(".starling-side", "where?")
	zoeTab.clickOn(".starling-side .starling-composer [type=submit]:enabled")
	zoeTab.sees("Unfollow")
	zoeTab.click("Close thread")
	zoeTab.click("Back")
	zoeTab.onlyPane("start")

	joseTab.click("1 reply")
	joseTab.sayIn(".starling-side", "by the river")
	joseTab.sayIn(".starling-side", "at noon")
	zoeTab.click("Threads")
	zoeTab.shows(".starling-threads .starling-unread", "2")
	zoeTab.shows(".starling-threads", "José García: at noon")
	zoeTab.openToAll("threads")
	zoeTab.click("lunch?")
	zoeTab.shows(".starling-side", "by the river")
	zoeTab.until("has read the thread", `() => !document.querySelector('.starling-unread')`)
	zoeTab.click("Close thread")
	zoeTab.hasDraft("half a thought")
	zoeTab.click(jose.name)
	zoeTab.shows("dialog", "Online")
	zoeTab.check("profile")
	zoeTab.click("Close")
	setNotifications(zoeTab)

	zoeTab.script("reads from the right", `document.documentElement.dir = 'rtl'`)
	zoeTab.check("right-to-left")
	zoeTab.until("has the list on the right", `() => document.querySelector('.starling-start').getBoundingClientRect().right === innerWidth`)
}

func setNotifications(p *tab) {
	p.click("More")
	p.click("Notifications")
	p.choose("[value=none]")
	p.click("Close")
	p.settings()
	p.choose("[value=mentions]")
	p.choose("[type=checkbox]")
	p.reload()
	p.settings()
	p.until("finds the defaults stored", `() => document.querySelector('[value=mentions]:checked') && document.querySelector('[type=time]')?.value === '22:00'`)
	p.check("notifications")
	p.click("Close")
	p.click("More")
	p.click("Notifications")
	p.until("finds the room's level stored", `() => document.querySelector('[value=none]:checked')`)
	p.click("Close")
}
