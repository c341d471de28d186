package messenger

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/starling-im/starling/client"
)

type user struct {
	id     string
	rooms  []*room
	client *client.Client // nil while offline
	open   *room          // the room on the screen of a connected user
	read   atomic.Uint64  // the acknowledged read position in open
}

type room struct {
	id        string
	access    client.Access
	members   []*user // the first one sends the greeting
	messages  []*message
	receivers [paths][]*receiver
}

// A population is one community: users who share rooms only with each other. It is a function of its
// name and sizes, so a later run can derive it again.
type population struct {
	random  *rand.Rand
	mix     []Class
	users   []*user // the connected ones first
	byClass [][]*room
}

func newPopulation(cfg Config) *population {
	p := &population{random: rand.New(rand.NewChaCha8(sha256.Sum256([]byte(cfg.Name)))), mix: cfg.Mix}
	for range cfg.Users {
		p.users = append(p.users, &user{id: p.uuid()})
	}
	for _, class := range cfg.Mix {
		var rooms []*room
		if class.Members == 2 && !cfg.NoMembers {
			rooms = p.directRooms(class.Rooms)
		} else {
			rooms = p.groups(class, cfg)
		}
		for _, r := range rooms {
			for _, u := range r.members {
				u.rooms = append(u.rooms, r)
			}
		}
		p.byClass = append(p.byClass, rooms)
	}
	for _, u := range p.users[:cfg.Connected] {
		if len(u.rooms) > 0 {
			u.open = pick(p.random, u.rooms)
		}
	}
	return p
}

func (p *population) uuid() string {
	bits := func(n int) uint64 { return p.random.Uint64N(1 << n) }
	return fmt.Sprintf("%08x-%04x-4%03x-%04x-%012x", bits(32), bits(16), bits(12), 0x8000|bits(14), bits(48))
}

func (p *population) directRooms(n int) (rooms []*room) {
	all, exists := p.newDeck(p.users), map[string]bool{}
	for len(rooms) < n {
		pair := all.deal(2)
		if id := client.DirectRoom(pair[0].id, pair[1].id); !exists[id] {
			exists[id] = true
			rooms = append(rooms, &room{id: id, access: client.AccessDirect, members: pair})
		}
	}
	return rooms
}

// groups gives each room the same share of connected members.
func (p *population) groups(class Class, cfg Config) (rooms []*room) {
	connected, offline := p.newDeck(p.users[:cfg.Connected]), p.newDeck(p.users[cfg.Connected:])
	connectedIn := func(rooms int) int { return int(int64(rooms*class.Members) * int64(cfg.Connected) / int64(cfg.Users)) }
	access := client.AccessGroup
	if cfg.NoMembers {
		access = client.AccessOpen
	}
	for i := range class.Rooms {
		n := connectedIn(i+1) - connectedIn(i)
		members := append(offline.deal(class.Members-n), connected.deal(n)...)
		rooms = append(rooms, &room{id: "bench/" + p.uuid(), access: access, members: members})
	}
	return rooms
}

// randomRoom picks a class by its share, and then any of its rooms.
func (p *population) randomRoom() *room {
	chosen, total := 0, 0.0
	for i, class := range p.mix {
		if total += class.Share; p.random.Float64()*total < class.Share {
			chosen = i
		}
	}
	return pick(p.random, p.byClass[chosen])
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// deck deals users in random order, and each about equally often.
type deck struct {
	random    *rand.Rand
	all, rest []*user
}

func (p *population) newDeck(users []*user) *deck {
	return &deck{random: p.random, all: slices.Clone(users)}
}

// deal returns n different users.
func (d *deck) deal(n int) []*user {
	if len(d.rest) < n {
		d.random.Shuffle(len(d.all), func(i, j int) { d.all[i], d.all[j] = d.all[j], d.all[i] })
		d.rest = d.all
	}
	hand := slices.Clone(d.rest[:n])
	d.rest = d.rest[n:]
	return hand
}
