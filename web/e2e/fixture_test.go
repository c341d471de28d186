package e2e

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// person is a user whose ID, like those that logins issue, says nothing about the name.
type person struct{ id, name string }

var (
	zoe      = person{"5d1c7e0a-93b4-4f62-8a17-c20e6b9d4f31", "Zoë Müller"}
	jose     = person{"a83f52c9-1e6d-47b0-b5c4-7d90f3e1a268", "José García"}
	ming     = person{"2b97d4e6-c058-4a3f-9e21-64f8a0b7c5d3", "王小明"}
	sam      = person{"c6e0194b-7fa2-4d85-83b9-e15a2c7d90f4", "Sam Lee"}
	otherSam = person{"79a4b8f3-260c-4e1d-a7f5-3b8c91d0e642", "Sam Lee"}
	// lastMember is only in the large group, on the last page of its members.
	lastMember = person{"ffffffff-4c1b-4a70-9d36-08e5b2f7a1c9", "Åsa Øvergård"}

	team = []person{zoe, jose, ming, sam, otherSam}
)

const (
	// teamRoom is the group of the team. Zoë owns it.
	teamRoom  = "e41b6a07-58d9-4c23-bf80-9a3d7c1e5b26"
	teamTitle = "Café Crew"

	largeGroupTitle = "All Hands"
	largeGroupSize  = 1200
)

// chatApp is the fixture of the chat's tests: a closed app from `edge-node setup`, with the team and its group.
type chatApp struct {
	*appBackend
	node      *productionNode
	largeRoom string
}

func startChat(t *testing.T, runFlags ...string) *chatApp {
	t.Helper()
	node := setUp(t, runFlags...)
	c := &chatApp{appBackend: newAppBackend(t, node.data), node: node}
	c.register(team...)
	c.createRoom(teamRoom, "ACCESS_GROUP", teamTitle, zoe, team[1:])
	return c
}

func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// direct returns the ID of a direct conversation.
func direct(a, b person) string {
	low, high := min(a.id, b.id), max(a.id, b.id)
	return fmt.Sprintf("dm/%d/%s/%s", len(low), low, high)
}

// register stores the people's profiles.
func (c *chatApp) register(people ...person) {
	c.t.Helper()
	const workers = 16
	var wg sync.WaitGroup
	for part := range slices.Chunk(people, len(people)/workers+1) {
		wg.Go(func() {
			for _, who := range part {
				if _, err := c.try("ProfileService/UpdateProfile", object{"user": who.id, "name": who.name}); err != nil {
					c.t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// person adds a user who is in no room.
func (c *chatApp) person(name string) person {
	c.t.Helper()
	who := person{newUUID(), name}
	c.register(who)
	return who
}

// group creates a private group and returns its ID.
func (c *chatApp) group(title string, owner person, members ...person) string {
	c.t.Helper()
	return c.room("ACCESS_GROUP", title, owner, members...)
}

// room creates a room of any type and returns its ID.
func (c *chatApp) room(access, title string, owner person, members ...person) string {
	c.t.Helper()
	id := newUUID()
	c.createRoom(id, access, title, owner, members)
	return id
}

func (c *chatApp) createRoom(id, access, title string, owner person, members []person) {
	c.t.Helper()
	const membersPerCall = 200
	request := object{"room": id, "access": access, "act_as": owner.id, "client_msg_id": newUUID()}
	if title != "" {
		request["settings"] = object{"title": title}
	}
	c.call("RoomService/CreateRoom", request)
	for part := range slices.Chunk(members, membersPerCall) {
		var users []string
		for _, who := range part {
			users = append(users, who.id)
		}
		for _, result := range c.call("RoomService/AddMembers", object{"room": id, "users": users, "client_msg_id": newUUID()})["results"].([]any) {
			if result.(object)["error"] != nil {
				c.t.Fatalf("cannot add a member to %q: %v", title, result)
			}
		}
	}
}

// largeGroup returns the ID of a group of the team, lastMember and many colleagues. The first call creates it.
func (c *chatApp) largeGroup() string {
	c.t.Helper()
	if c.largeRoom == "" {
		var others []person
		for i := range largeGroupSize - len(team) - 1 {
			others = append(others, person{newUUID(), fmt.Sprint("Colleague ", i+1)})
		}
		others = append(others, lastMember)
		c.register(others...)
		c.largeRoom = c.group(largeGroupTitle, zoe, slices.Concat(team[1:], others)...)
	}
	return c.largeRoom
}

// send sends a message through the backend, with any further fields of SendMessage, and returns its seq.
func (c *chatApp) send(from person, room, text string, fields ...object) int {
	c.t.Helper()
	request := object{"room": room, "act_as": from.id, "content": text, "client_msg_id": newUUID()}
	for _, more := range fields {
		maps.Copy(request, more)
	}
	ack := c.call("MessageService/SendMessage", request)
	seq, err := strconv.Atoi(fmt.Sprint(ack["seq"]))
	if err != nil {
		c.t.Fatalf("no seq in %v", ack)
	}
	return seq
}

// cli runs a command against the node and returns its output.
func (c *chatApp) cli(args ...string) string {
	c.t.Helper()
	return string(c.node.run(c.t, append(args, "--data", c.node.data)...))
}

func (c *chatApp) token(who person) string { return c.mint(object{"sub": who.id}) }

// link returns a sign-in link that opens a room, or the conversation list if room is empty.
func (c *chatApp) link(who person, room string) string {
	page := c.url + "/chat/myapp/"
	if room != "" {
		page += "?room=" + url.QueryEscape(room)
	}
	return page + "#token=" + c.token(who)
}

// open follows a sign-in link in a tab with its own storage.
func (c *chatApp) open(who person, room string) *tab {
	c.t.Helper()
	if room != "" {
		return open(c.t, who.name, c.link(who, room))
	}
	p := browse(c.t, who.name, c.link(who, ""))
	p.until("is connected", `() => !!document.querySelector('.badge.connected')`)
	return p
}
