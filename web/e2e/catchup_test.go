package e2e

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

func mentioning(who person) object { return object{"mentions": object{"users": []string{who.id}}} }

var mentioningAll = object{"mentions": object{"everyone": "ROLE_MEMBER"}}

// A user puts two conversations away, and catches up on what arrived while no page was open.
func TestCatchingUp(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	garden, chat := c.group("garden", jose, zoe), direct(zoe, jose)
	root := c.send(jose, garden, "roses")
	c.send(jose, chat, "all done")
	p := c.open(zoe, chat)
	p.shows(".starling-log", "all done")
	p.click("More")
	p.click("Archive")
	p.click("garden")
	p.shows(".starling-log", "roses")
	p.click("More")
	p.click("Archive")
	p.rooms(teamTitle)
	p.goTo("about:blank")

	c.send(jose, garden, "tulips")
	c.send(jose, chat, "the server is on fire")
	p.goTo(c.link(zoe, teamRoom))
	p.rooms(teamTitle, jose.name)
	c.send(jose, garden, "@"+zoe.id+" please water them", mentioning(zoe), object{"thread": root})
	c.send(jose, garden, "@channel frost tonight", mentioningAll)
	p.rooms(teamTitle, "garden", jose.name)

	p.click("Mentions")
	p.until("lists the mentions", `(want) => [...document.querySelectorAll('.starling-mentions .starling-words')].map((e) => e.innerText).join() === want`,
		"@channel frost tonight,@"+zoe.name+" please water them")
	p.check("mentions")
	p.click("Mark all read")
	p.sees("will be marked as read")
	p.check("mark-all-read")
	p.click("Mark all read")
	p.sees("Marked as read")
	p.until("has nothing unread", `() => !document.querySelector('.starling-unread, .starling-mentions [data-unread=true]')`)
	p.clickOn(".starling-mentions li:last-child button")
	p.shows(".starling-thread [data-target]", "please water them")
	p.click("Chats")
	p.reload()
	p.rooms(teamTitle, "garden", jose.name)
}

// readsLeftwards waits until an element has the Persian sentence with this English word, in the right order.
func (p *tab) readsLeftwards(selector, word string) {
	p.t.Helper()
	p.until("reads "+word+" leftwards in "+selector, `(selector, word) => {
		const text = [...document.querySelectorAll(selector)].find((e) => e.textContent.includes(word))
		const x = (part) => {
			for (const nodes = document.createTreeWalker(text, NodeFilter.SHOW_TEXT); nodes.nextNode();) {
				const [at, range] = [nodes.currentNode.data.indexOf(part), new Range()]
				if (at < 0) continue
				range.setStart(nodes.currentNode, at)
				range.setEnd(nodes.currentNode, at + part.length)
				return range.getBoundingClientRect().x
			}
		}
		return !!text && x('امروز') > x(word) && x(word) > x('شد')
	}`, selector, word)
}

func TestRightToLeftAfterTokens(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	garden := c.group("garden", jose, zoe)
	p := c.open(zoe, teamRoom) // a team's list previews only unread conversations
	sentence := func(word string) string { return " امروز " + word + " شد" }
	for _, m := range []struct {
		start, word string
		fields      object
	}{
		{"@channel", "v1", mentioningAll},
		{"@" + zoe.id, "v2", mentioning(zoe)},
		{"#garden", "v3", nil},
		{"#nowhere", "v4", nil},
		{"@nobody", "v5", object{"mentions": object{"users": []string{"nobody"}}}},
	} {
		seq := c.send(jose, garden, m.start+sentence(m.word), m.fields)
		p.readsLeftwards(".starling-preview", m.word)
		c.send(jose, garden, "an answer", object{"reply_to": seq})
	}
	p.click("garden")
	for _, word := range []string{"v1", "v2", "v3", "v4", "v5"} {
		p.readsLeftwards(".starling-text", word)
		p.readsLeftwards(".starling-quote", word)
	}
	c.send(jose, garden, "He wrote:\n> @channel"+sentence("v6"), mentioningAll)
	p.readsLeftwards(".starling-text blockquote", "v6")
	p.click("Mentions")
	p.readsLeftwards(".starling-words", "v1")
	p.readsLeftwards(".starling-words", "v2")
	p.shoot("right-to-left", 1360, 900)
}

func TestClosedPanesReturnTheFocus(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	garden := c.group("garden", jose, zoe)
	root := c.send(jose, garden, "roses")
	c.send(jose, garden, "@"+zoe.id+" water them", mentioning(zoe), object{"thread": root})
	p := c.open(zoe, garden)
	p.resize(1360, 900, 1)
	p.shows(".starling-log", "roses")
	focusIn := func(selector string) {
		t.Helper()
		p.until("has the focus in "+selector, `(selector) => !!document.activeElement.closest(selector)`, selector)
	}
	for _, pane := range []struct{ opener, selector string }{
		{"Search messages", ".starling-search"},
		{"Search this conversation", ".starling-search"},
		{"Members", ".starling-panel"},
		{"Pinned messages", ".starling-panel"},
	} {
		p.clickOn("button[aria-label='" + pane.opener + "']")
		focusIn(pane.selector)
		p.keys(kb.Escape)
		p.focuses(pane.opener)
	}

	// The list that has opened this thread is gone when it closes.
	p.click("Mentions")
	p.clickOn(".starling-mentions li button")
	focusIn(".starling-thread")
	p.click("Chats")
	p.keys(kb.Escape)
	focusIn(".starling-room")

	p.resize(390, 760, 1)
	p.clickOn(".starling-back")
	focusIn("[data-room='" + garden + "']")
}
