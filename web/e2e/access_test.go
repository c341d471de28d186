package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// openToAll has axe-core look at the page in each width and colour. It finds what keeps people out
// who hear a page, see little of it, or have no mouse.
func (p *tab) openToAll(what string) {
	p.t.Helper()
	p.loadAxe()
	for _, width := range []int64{1200, 390} {
		for _, theme := range []string{"light", "dark"} {
			p.audit(what, width, theme)
		}
	}
}

func (p *tab) loadAxe() {
	p.t.Helper()
	axe, err := os.ReadFile("../node_modules/axe-core/axe.min.js")
	if err != nil {
		p.t.Fatalf("run npm ci in web: %v", err)
	}
	p.script("has axe-core", string(axe)+"; undefined")
}

// audit reports axe-core's serious and critical findings in one width and theme, and takes a screenshot.
func (p *tab) audit(what string, width int64, theme string) {
	p.t.Helper()
	p.script("sets the theme", `document.documentElement.style.colorScheme = document.documentElement.dataset.starlingTheme = `+quote(theme))
	p.resize(width, 800, 1)
	found := evaluate[[]string](p, `axe.run({preload: false, resultTypes: ['violations']}).then(({violations, passes}) => {
		if (passes.length < 10) throw new Error('it has looked at little')
		const grave = violations.filter((v) => v.impact === 'serious' || v.impact === 'critical')
		return grave.flatMap((v) => v.nodes.map((n) => v.id + ': ' + n.target + ' ' + n.failureSummary.replace(/\s+/g, ' ')))
	})`)
	if len(found) > 0 {
		p.t.Errorf("%s, %d pixels wide, %s:\n%s", what, width, theme, strings.Join(found, "\n"))
	}
	p.capture(fmt.Sprintf("%s-%d-%s.png", what, width, theme))
}

// Nothing on the page keeps people out.
func TestOpenToAll(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab, joseTab := c.open(zoe, teamRoom), c.open(jose, teamRoom)
	zoeTab.say("good morning https://example.org")
	joseTab.sees("good morning")
	joseTab.mention(zoe, "hello")
	joseTab.deed("@Zoë Müller hello", "Reply")
	joseTab.say("it is evening here")
	zoeTab.sees("it is evening here")
	zoeTab.deed("@Zoë Müller hello", "React")
	zoeTab.click("👍")
	joseTab.sees("👍 1")
	zoeTab.bring("drop", ".starling-log", "plan.txt", "leave at dawn")
	zoeTab.sees("plan.txt")
	zoeTab.press("Enter")
	joseTab.sees("plan.txt")
	zoeTab.press("ArrowUp")
	zoeTab.shows(".starling-about", "Edit\ngood morning")
	zoeTab.openToAll("conversation")
	zoeTab.deed("@Zoë Müller hello", "Reply in thread")
	zoeTab.sayIn(".starling-side", "under it")
	zoeTab.shows(".starling-side .starling-log", "under it")
	zoeTab.openToAll("thread")
	zoeTab.click("Close thread")
	zoeTab.click("Back")
	zoeTab.openToAll("list")
	zoeTab.click("New conversation")
	zoeTab.openToAll("new-room")
}

// Who has no mouse finds a room, says something, and reacts to what was said.
func TestKeyboard(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab, joseTab := c.open(zoe, teamRoom), c.open(jose, c.group("Rose Garden", jose, zoe))
	joseTab.say("first")
	joseTab.say("second")
	zoeTab.shows(".starling-preview", "second")
	zoeTab.keysWith(kb.Control, "k")
	zoeTab.keys("#garden" + kb.Enter)
	zoeTab.shows(".starling-log", "second")
	zoeTab.focuses("Write a message")
	zoeTab.keys("third" + kb.Enter)
	joseTab.sees("third")
	zoeTab.shows("[data-status=sent]", "third")
	zoeTab.keysWith(kb.Shift, kb.Tab+kb.Tab)
	zoeTab.keys(kb.ArrowDown + kb.ArrowDown + kb.ArrowUp) // from the author's name above the first
	zoeTab.keys(kb.Tab + kb.Enter)
	zoeTab.focuses("👍")
	zoeTab.keys(kb.Enter)
	zoeTab.sees("👍 1")

	zoeTab.focuses("React")
	zoeTab.keys(kb.Enter)
	zoeTab.focuses("👍")
	zoeTab.keys(strings.Repeat(kb.Tab, 6) + kb.Enter)
	zoeTab.focuses("Search emoji")
	zoeTab.sees("Smileys")
	zoeTab.keys(kb.ArrowDown + kb.ArrowRight + kb.ArrowDown + kb.ArrowLeft)
	zoeTab.focuses("slightly smiling face")
	zoeTab.keys(kb.Enter)
	zoeTab.sees("🙂 1")
	zoeTab.until("is back at the message", `() => document.activeElement.closest('article')?.innerText.includes('second')`)
	joseTab.sees("👍 1") // last, because in Firefox this takes the focus
	joseTab.sees("🙂 1")
}
