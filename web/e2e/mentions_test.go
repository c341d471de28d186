package e2e

import "testing"

// emphasizes waits for the message that ends with a word, and for exactly this bold text in it.
func (p *tab) emphasizes(word, want string) {
	p.t.Helper()
	p.until("has "+want+" in bold before "+word, `(word, want) => [...document.querySelectorAll('[data-seq] .starling-markdown')].some((m) =>
		m.textContent.endsWith(word) && [...m.querySelectorAll('b')].map((b) => b.textContent).join() === want)`, word, want)
}

func TestMentionsByName(t *testing.T) {
	c := startChat(t)
	p := c.open(zoe, teamRoom)
	p.type_("@garcia j")
	p.shows(".starling-suggestions", jose.name)
	p.say("@jose and @everyone, not @Sam Lee or @Nobody here")
	p.emphasizes("here", "@José García,@everyone")

	p.script("selects the line break that the driver typed", `document.activeElement.select()`)
	for _, keys := range [][]string{{"Tab"}, {"ArrowDown", "Tab"}} {
		p.keys("@lee")
		p.shows(".starling-suggestions", "#"+otherSam.id[32:])
		for _, key := range keys {
			p.press(key)
		}
	}
	p.hasDraft("@Sam Lee @Sam Lee (2) ")
	p.keys("both\r")
	p.emphasizes("both", "@Sam Lee,@Sam Lee")

	p.click("Search messages")
	p.fill("Search messages", `garcia from:zoe in:#"cafe crew"`)
	p.shows(".starling-excerpt mark", "@José García")
	p.fill("Search messages", "garcia in:Garden")
	p.sees("None of your conversations has this name.")
}

func TestMentionsInALargeGroup(t *testing.T) {
	c := startChat(t)
	room := c.largeGroup()
	c.call("RoomService/SetSetting", object{"room": room, "name": "needs.everyone", "value": "owner"})
	p := c.open(jose, room)
	p.type_("@overg")
	p.shows(".starling-suggestions", lastMember.name)
	p.press("Tab")
	p.keys("but not @everyone or @Nobody else\r")
	p.emphasizes("else", "@"+lastMember.name)

	p.click("New conversation")
	p.fill("Add people", "asa")
	p.shows("dialog .starling-option", lastMember.name)
}
