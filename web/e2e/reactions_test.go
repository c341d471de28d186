package e2e

import (
	"fmt"
	"testing"
)

func TestWhoReactedAndReplied(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	seq := c.send(jose, teamRoom, "Lunch at noon?")
	react := func(who person, reaction string) {
		c.call("MessageService/ReactToMessage", object{"room": teamRoom, "seq": seq, "actAs": who.id, "reaction": reaction})
	}
	p := c.open(zoe, teamRoom)
	for _, who := range []person{ming, sam, ming} {
		c.send(who, teamRoom, "Yes", object{"thread": seq})
	}
	p.until("sees each replier once", `() => document.querySelector('.starling-repliers')?.textContent === '王S3 replies'`)
	react(ming, "❤️")
	react(ming, "🎉")
	react(sam, "🎉")
	p.shows(".starling-chip", "🎉 2")
	p.check("thread summary")
	p.clickOn(".starling-chip")
	p.until("sees the names of one reaction", `(names) => document.querySelector('.starling-chip').title.split(', ').sort().join() === names`, zoe.name+","+ming.name)
	p.action("Lunch at noon?", "Who reacted")
	p.until("sees a row for each person", `(name) => {
		const rows = [...document.querySelectorAll('.starling-reactors li')].map((row) => row.innerText)
		return rows.length === 3 && rows.some((row) => row.includes(name) && row.includes('❤️ 🎉'))
	}`, ming.name)
	p.check("who reacted")
	p.click("Close")

	for i := range 40 { // with the four above, more than a page
		for _, who := range []person{zoe, jose, ming, sam, otherSam} {
			react(who, fmt.Sprint("r", i))
		}
	}
	p.shows(".starling-chip", "r39 5")
	p.action("Lunch at noon?", "Who reacted")
	p.click("Show more reactions")
	p.until("sees all reactions", `() => document.querySelector('.starling-reactors').innerText.match(/r\d+/g).length === 200 && !document.body.innerText.includes('Show more reactions')`)
}
