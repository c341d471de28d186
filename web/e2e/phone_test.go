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
	p.do("chooses "+selector, chromedp.Click(".starling-choices "+selector+":enabled"), chromedp.WaitReady("[aria-busy=false] "+selector+":checked"))
}

func TestPhone(t *testing.T) {
	t.Parallel()
	m := startMesh(t)
	alice, bob := m.open(t, "alice", 0, "dm/5/alice/bob"), m.open(t, "bob", 1, "dm/5/alice/bob")
	alice.do("has a phone", chromedp.EmulateViewport(390, 800, chromedp.EmulateMobile, chromedp.EmulateTouch))
	bob.say("lunch?")
	alice.shows(".starling-log", "lunch?")
	alice.onlyPane("room")
	alice.type_("half a thought")
	alice.do("gets Safari's keyboard", js(`Object.defineProperty(visualViewport, 'height', {value: 450}); visualViewport.dispatchEvent(new Event('resize'))`))
	alice.until("has the composer above it", `() => Math.abs(document.querySelector('.starling-composer').getBoundingClientRect().bottom - 450) < 1`)
	alice.reload()
	alice.hasDraft("half a thought")
	alice.shows(".starling-log", "lunch?")
	alice.longPress()
	alice.capture("long-press.png")
	alice.click("Reply in thread")
	alice.onlyPane("side")
	alice.sayIn(".starling-side", "where?")
	alice.do("taps Send", chromedp.Click(".starling-side .starling-composer [type=submit]:enabled"))
	alice.sees("Unfollow")
	alice.click("Close thread")
	alice.click("Back")
	alice.onlyPane("start")

	bob.click("1 reply")
	bob.sayIn(".starling-side", "by the river")
	bob.sayIn(".starling-side", "at noon")
	alice.click("Threads")
	alice.shows(".starling-threads .starling-unread", "2")
	alice.shows(".starling-threads", "bob: at noon")
	alice.openToAll("threads")
	alice.click("lunch?")
	alice.shows(".starling-side", "by the river")
	alice.until("has read the thread", `() => !document.querySelector('.starling-unread')`)
	alice.click("Close thread")
	alice.hasDraft("half a thought")
	alice.click("bob")
	alice.shows("dialog", "Online")
	alice.check("profile")
	alice.click("Close")
	setNotifications(alice)

	alice.do("reads from the right", js(`document.documentElement.dir = 'rtl'`))
	alice.check("right-to-left")
	alice.until("has the list on the right", `() => document.querySelector('.starling-start').getBoundingClientRect().right === innerWidth`)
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
