package e2e

import (
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// jumped waits until a part of the page has scrolled to a message and marked it.
func (p *tab) jumped(part, text string) {
	p.t.Helper()
	p.until("has jumped to "+text, `(part, text) => {
		const target = document.querySelector(part + ' .starling-log [data-target]')
		if (!target?.innerText.includes(text)) return false
		const [line, list] = [target.getBoundingClientRect(), target.closest('.starling-log').getBoundingClientRect()]
		return line.top >= list.top && line.bottom <= list.bottom
	}`, part, text)
}

// besidePanel fails if the open panel covers a part of the conversation.
func (p *tab) besidePanel() {
	p.t.Helper()
	p.until("sees the conversation beside the panel", `() => {
		const [main, side] = ['.starling-room', '.starling-side'].map((part) => document.querySelector(part)?.getBoundingClientRect())
		return side && main.width > 600 && main.right <= side.left && side.right <= innerWidth
	}`)
}

func TestMessageActions(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab, joseTab := c.open(zoe, direct(zoe, jose)), c.open(jose, direct(zoe, jose))
	zoeTab.resize(1360, 850, 1)
	const text = "the zeppelin " + htmlText + " lands"
	joseTab.say(text)
	zoeTab.shows(".starling-title", jose.name)
	zoeTab.click(jose.name)
	zoeTab.deed(text, "Reply in thread")
	zoeTab.besidePanel()
	zoeTab.sayIn(".starling-side", "a zeppelin in a thread")
	zoeTab.shows(".starling-side .starling-log", "a zeppelin in a thread")
	zoeTab.click("Members")
	zoeTab.shows(".starling-side", "Members")
	zoeTab.besidePanel()

	useEmoji(t, zoeTab, joseTab, text)
	useMenu(t, c, zoeTab, joseTab, text)
	searchAndJump(t, zoeTab, joseTab)
}

func useEmoji(t *testing.T, zoeTab, joseTab *tab, text string) {
	if zoeTab.hasLoaded("en") {
		t.Error("the emoji were loaded before the picker opened")
	}
	zoeTab.keys(kb.Escape)
	zoeTab.deed(text, "React")
	zoeTab.click("More emoji")
	zoeTab.sees("Smileys")
	if !zoeTab.hasLoaded("en") {
		t.Error("the emoji are not a file of their own")
	}
	zoeTab.fill("Search emoji", "rocket")
	zoeTab.sees("Results")
	zoeTab.check("emoji")
	zoeTab.keys(kb.Enter)
	joseTab.sees("🚀 1")
	zoeTab.type_("go ")
	zoeTab.click("Emoji")
	zoeTab.sees("Recently used")
	zoeTab.click("rocket")
	zoeTab.focuses("Write a message")
	zoeTab.keys("!" + kb.Enter)
	joseTab.sees("go 🚀!")
}

func useMenu(t *testing.T, c *chatApp, zoeTab, joseTab *tab, text string) {
	zoeTab.action(text, "Pin message")
	joseTab.click("Pinned messages")
	joseTab.shows(".starling-pins", text)
	joseTab.check("pins")
	joseTab.click("Unpin message")
	joseTab.sees("No pinned messages")
	joseTab.click("Close")

	zoeTab.script("watches the clipboard", `navigator.clipboard.writeText = async (text) => { window.copied = text }`)
	zoeTab.action(text, "Copy text")
	zoeTab.until("has copied it", `(text) => window.copied === text`, text)

	zoeTab.action(text, "Report")
	zoeTab.clickOn("[name=reason][value=spam]")
	zoeTab.fill("Details (optional)", "there is no airfield")
	zoeTab.click("Send report")
	zoeTab.sees("Reported to the moderators")
	if got := c.cli("reports", "list", "--json", "--app", "myapp"); !strings.Contains(got, "there is no airfield") || !strings.Contains(got, "spam") {
		t.Errorf("the reports are %s", got)
	}

	zoeTab.action(text, "Forward")
	zoeTab.fill("Forward to", "王")
	zoeTab.shows("dialog .starling-option", ming.name)
	zoeTab.check("forward")
	zoeTab.click(ming.name)
	zoeTab.sees("Forwarded to 王小明")
	zoeTab.click(ming.name)
	zoeTab.shows(".starling-message", "Forwarded from José García")
	zoeTab.shows(".starling-message", text)
}

func searchAndJump(t *testing.T, zoeTab, joseTab *tab) {
	const later = 70 // more than a page
	joseTab.script("writes on", `(async () => {
		const field = document.querySelector('.starling-room .starling-composer textarea')
		for (let i = 1; i <= `+strconv.Itoa(later)+`; i++) {
			field.value = 'filler ' + i
			field.dispatchEvent(new Event('input'))
			field.form.requestSubmit()
			await Promise.resolve()
		}
	})()`)
	zoeTab.sees("filler " + strconv.Itoa(later))

	hits := func(n int) {
		t.Helper()
		zoeTab.until("counts the hits", `(n) => [...document.querySelectorAll('.starling-search mark')].map((m) => m.innerText).join() === Array(n).fill('zeppelin').join()`, n)
	}
	zoeTab.click("Search this conversation")
	zoeTab.fill("Search messages", "Zeppelin")
	hits(1)
	zoeTab.click("All conversations")
	hits(3)
	zoeTab.shows(".starling-search .starling-words", htmlText)
	zoeTab.parsedNothing()
	zoeTab.clickOn(".starling-search li:nth-child(3) button")
	zoeTab.jumped(".starling-room", "the zeppelin")
	zoeTab.sees("New messages")
	zoeTab.clickOn(".starling-search li:nth-child(2) button")
	zoeTab.jumped(".starling-side", "a zeppelin in a thread")
	zoeTab.click("Close thread")
	zoeTab.click("Search this conversation")
	zoeTab.check("search")
	zoeTab.fill("Search messages", "before:someday")
	zoeTab.shows(".starling-search [role=alert]", "someday")
	zoeTab.click("Close search")
	zoeTab.until("has not read what she has not seen", `() => Number(document.querySelector('[aria-current=true] .starling-unread')?.innerText) > 30`)
}
