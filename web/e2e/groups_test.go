package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// writes sends a text by a field that has this name.
func (p *tab) writes(field, text string) {
	p.t.Helper()
	p.do("writes "+text, chromedp.SendKeys(`[aria-label="`+field+`"]`, text+"\r"))
}

// read waits until the ticks of a message say that others have read it.
func (p *tab) read(text string) {
	p.t.Helper()
	p.until("sees that it was read: "+text, `(text) => [...document.querySelectorAll('.starling-message')].some((m) => m.querySelector('.starling-text')?.innerText === text && m.querySelector('[data-mark=seen]'))`, text)
}

// Who was invited joins; the two find each other, and see who is there and who has read what. Only who may
// look after the group can.
func TestGroup(t *testing.T) {
	t.Parallel()
	m := startMesh(t)
	alice, bob := m.open(t, "alice", 0, "lobby"), m.open(t, "bob", 1, "lobby")
	alice.click("New conversation")
	alice.do("makes a group", chromedp.SendKeys("dialog input", "picnic"))
	alice.addPerson("bob")
	alice.click("Create")
	bob.sees("Invitation: alice")
	bob.click("picnic")
	bob.sees("alice invited you")
	bob.shoot("invited.png", 1200, 800)
	bob.click("Join")
	bob.do("is in", chromedp.WaitVisible(".starling-room .starling-composer textarea"))
	bob.say("I bring cake")
	alice.sees("I bring cake")
	alice.sees("2 online")
	bob.read("I bring cake")

	bob.writes("Search or start a conversation", "alice")
	bob.shows(".starling-room h1", "alice") // the page looks the user up first
	bob.say("just between us")
	alice.sees("just between us")
	alice.click("bob")
	alice.say("yes?")
	bob.sees("yes?")
	alice.read("yes?")
	alice.click("picnic")
	alice.click("bob")
	alice.read("yes?")
	alice.reload()
	alice.read("yes?")

	bob.click("picnic")
	bob.click("Members")
	bob.sees("Leave room")
	bob.until("may not look after it", `() => document.querySelector('.starling-side [aria-label="Invite a user"]') && !document.querySelector('.starling-side [aria-label="Room name"]')`)
	bob.click("Actions for alice")
	bob.until("may not remove her", `() => { const menu = document.querySelector('[role=menu]'); return menu && !menu.innerText.includes('Remove') }`)
	bob.keys(kb.Escape)
	bob.openToAll("members")
	bob.click("Close") // at phone width the panel covers the conversation
	alice.click("picnic")
	alice.click("Members")
	alice.shoot("members.png", 1200, 800)
	alice.fill("Room name", "picnic at noon")
	alice.click("Rename")
	bob.sees("picnic at noon")
	m.run(t, "users", "set", "carol", "--name", "Carol")
	alice.writes("Invite a user", "carol")
	alice.sees("alice invited Carol")
	alice.click("Actions for bob")
	alice.click("Remove from room")
	alice.sees("alice removed bob")
	bob.sees("You are no longer in this room")
	bob.click("Back")
	bob.rooms("alice", "lobby")
	alice.click("Leave room")
	alice.click("Leave")
	alice.rooms("bob", "lobby")
}

func TestLargeGroup(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	room := c.largeGroup()
	if got := c.call("RoomService/GetRoom", object{"room": room})["members"]; got != float64(largeGroupSize) {
		t.Fatalf("the group has %v members, want %d", got, largeGroupSize)
	}
	c.send(ming, room, "大家好")
	p := c.open(lastMember, "")
	p.click(largeGroupTitle)
	p.shows(".starling-byline", ming.name)
	p.say("hello, all")
	p.shows("[data-status=sent]", "hello, all")
}
