package e2e

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"
)

// watchBubbles records, for each element that has shown a message, its first text and each status that it has had.
const watchBubbles = `{
	const bubbles = new Map()
	new MutationObserver(() => {
		for (const element of document.querySelectorAll('.starling-log .starling-message')) {
			if (!bubbles.has(element)) bubbles.set(element, {text: element.querySelector('.starling-text')?.textContent, statuses: []})
			const {statuses} = bubbles.get(element)
			if (statuses.at(-1) !== element.dataset.status) statuses.push(element.dataset.status)
		}
	}).observe(document.body, {subtree: true, childList: true, attributeFilter: ['data-status']})
	window.statusesOf = (text) => [...bubbles.values()].filter((b) => b.text === text).map((b) => b.statuses.join(' '))
}`

// statusesOf returns the statuses of each element that has shown a text, such as "early sent".
func (p *tab) statusesOf(text string) []string {
	p.t.Helper()
	return evaluate[[]string](p, `statusesOf(`+quote(text)+`)`)
}

// awaitCommit waits until the page shows a text as a committed message.
func (p *tab) awaitCommit(text string) {
	p.t.Helper()
	p.shows(".starling-log [data-status=sent]", text)
}

// untilCopy calls send with new texts until it reports an early copy, and returns that text. A leader
// makes no copy without a lease, which a slow machine can cost it.
func untilCopy(t *testing.T, prefix string, send func(text string) (copied bool)) string {
	t.Helper()
	for i, end := 1, time.Now().Add(within); time.Now().Before(end); i++ {
		if text := fmt.Sprintf("%s %d.", prefix, i); send(text) {
			return text
		}
	}
	t.Fatalf("no early copy of %q within %v", prefix, within)
	return ""
}

// Two users in Frankfurt chat in a room whose other voters are in Virginia and Singapore. The test is
// not parallel, because it must send within a lease.
func TestEarlyDelivery(t *testing.T) {
	const room = "~fra/lobby"
	m := startMesh(t, "--wan", "--restart-after", "0")
	signalVoters := func(s syscall.Signal) {
		for _, node := range m.Nodes[1:] {
			m.signal(t, node.PID, s)
		}
	}
	alice, bob := m.open(t, "alice", 0, room), m.open(t, "bob", 0, room)
	for _, p := range []*tab{alice, bob} {
		p.script("watches the bubbles", watchBubbles)
	}

	greeting := untilCopy(t, "good morning", func(text string) bool {
		alice.say(text)
		bob.awaitCommit(text)
		return bob.getsCopy(text)
	})
	if got := bob.statusesOf(greeting); len(got) != 1 {
		t.Errorf("the commit did not replace the copy in its element: %q", got)
	}

	defer signalVoters(syscall.SIGCONT)
	question := untilCopy(t, "are you there", func(text string) bool {
		alice.type_(text)
		signalVoters(syscall.SIGSTOP) // the send must reach the leader before its lease ends
		alice.press("Enter")
		if bob.getsCopy(text) {
			return true
		}
		signalVoters(syscall.SIGCONT)
		bob.awaitCommit(text)
		return false
	})
	bob.capture("early-copy.png")
	m.signal(t, m.Nodes[0].PID, syscall.SIGKILL)
	bob.shows(".starling-log [data-status=unconfirmed]", "Not confirmed yet")
	bob.capture("early-unconfirmed.png")
	bob.shows(".starling-log [data-status=undelivered]", "Not delivered")
	bob.capture("early-undelivered.png")
	if n := bob.count(question); n != 0 {
		t.Errorf("the text of an undelivered copy is shown %d times", n)
	}

	signalVoters(syscall.SIGCONT)
	for _, p := range []*tab{alice, bob} {
		p.awaitCommit(question)
	}
	bob.say("still here") // a duplicate would be before this
	for _, p := range []*tab{alice, bob} {
		p.awaitCommit("still here")
		if elements := p.statusesOf(question); len(elements) != 1 || p.count(question) != 1 {
			t.Errorf("%s sees the message %d times, and has had the elements %q", p.name, p.count(question), elements)
		}
	}
	if got, want := bob.statusesOf(question), []string{"early unconfirmed undelivered sent"}; !slices.Equal(got, want) {
		t.Errorf("the statuses were %q, want %q", got, want)
	}
	bob.capture("early-committed.png")
}

// getsCopy reports whether the page has shown a text as an early copy, or does within a second.
func (p *tab) getsCopy(text string) bool {
	p.t.Helper()
	return evaluate[bool](p, `new Promise((resolve) => {
		const end = Date.now() + 1000
		const check = () => {
			const shown = statusesOf(`+quote(text)+`).some((statuses) => statuses.startsWith('early'))
			if (shown || Date.now() > end) resolve(shown)
			else setTimeout(check, 10)
		}
		check()
	})`)
}
