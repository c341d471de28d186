package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// reader reads a room as people do, some lines at a time. What they look at must stay where it is
// while more comes above or below. It says what went wrong, and at the end which events it has seen.
const reader = `async (up, last) => {
	const list = document.querySelector('.starling-log')
	const lines = () => [...list.querySelectorAll('.starling-row')]
	const frame = () => new Promise(requestAnimationFrame)
	const seen = new Set()
	for (let still = 0; still < 30 || (!seen.has(up ? 1 : last) && still < 600);) {
		const from = list.scrollTop
		list.scrollTop += up ? -700 : 700
		await frame()
		const middle = list.scrollTop + list.clientHeight / 2
		const line = lines().find((l) => l.offsetTop + l.offsetHeight > middle)
		const at = line.getBoundingClientRect().top
		for (let i = 0; i < 5; i++) {
			await frame()
			if (Math.abs(line.getBoundingClientRect().top - at) > 1) return 'it jumps from ' + at + ' to ' + line.getBoundingClientRect().top + ' at ' + line.dataset.seq
		}
		const all = lines().map((l) => Number(l.dataset.seq))
		if (all.length > 300) return all.length + ' rows at once'
		for (const [i, seq] of all.entries()) {
			if (i > 0 && seq !== all[i - 1] + 1) return seq + ' follows ' + all[i - 1]
			seen.add(seq)
		}
		still = list.scrollTop === from ? still + 1 : 0
	}
	return seen.size + ' events from ' + Math.min(...seen) + ' to ' + Math.max(...seen)
}`

// A room with many lines, more than a page keeps, is read up to its first and back to its last.
func TestHistory(t *testing.T) {
	t.Parallel()
	const events = 900
	c := startChat(t)
	room := c.room("ACCESS_OPEN", "Help Desk", zoe)
	for seq := 0; seq < events; {
		seq = c.send(team[seq/3%len(team)], room, strings.Repeat("Some lines wrap. 有些行会换行。", 1+seq%7/5*4))
	}
	p := c.open(c.person("Inès Dubois"), room)
	p.until("is there", `() => document.querySelectorAll('.starling-row').length > 50`)
	for _, up := range []string{"true", "false"} {
		var said string // on a busy machine this takes longer than a step may
		err := driverOf(p.ctx).evaluate(p.ctx, fmt.Sprintf("(%s)(%s, %d)", reader, up, events), &said)
		if want := fmt.Sprintf("%d events from 1 to %d", events, events); err != nil || said != want {
			t.Errorf("up: %s: %s, %v; want %s", up, said, err, want)
		}
	}
	p.shoot("history.png", 1200, 800)
	p.script("goes up", `document.querySelector('.starling-log').scrollTop = 0`)
	p.until("is there", `() => document.querySelector('.starling-latest')`)
	p.say("all of it read")
	p.until("has in sight what was sent", `() => {
		const last = [...document.querySelectorAll('.starling-row')].at(-1)
		const end = document.querySelector('.starling-log').getBoundingClientRect().bottom
		return last.innerText.includes('all of it read') && last.getBoundingClientRect().bottom <= end
	}`)
}
