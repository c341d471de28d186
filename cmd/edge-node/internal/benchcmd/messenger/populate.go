package messenger

import (
	"errors"
	"sync"

	"github.com/starling-im/starling/client"
)

// populateBatchSize is the number of memberships that are created at once.
const populateBatchSize = 2000

// populate creates the rooms in batches. Lists are updated in the background, so it stays at most
// two batches ahead of them.
func (r *run) populate(rooms []*room) {
	var previous *room
	for len(rooms) > 0 && r.ctx.Err() == nil {
		n := 0
		for members := 0; n < len(rooms) && members < populateBatchSize; n++ {
			members += len(rooms[n].members)
		}
		r.create(rooms[:n])
		if previous != nil && !r.NoMembers {
			r.failed("populate room "+previous.id, r.awaitListed(previous))
		}
		previous, rooms = rooms[n-1], rooms[n:]
	}
}

func (r *run) awaitListed(rm *room) error {
	return r.eventually(func() error { return r.checkListed(rm) })
}

var errNotListed = errors.New("it is not in the list of its last member")

func (r *run) checkListed(rm *room) error {
	unread, err := r.unreadCounts(rm.members[len(rm.members)-1], r.backends[0])
	if _, listed := unread[rm.id]; err == nil && !listed {
		return errNotListed
	}
	return err
}

// create creates the rooms with their members, and sends a greeting to each.
func (r *run) create(rooms []*room) {
	var unacked sync.WaitGroup
	for i, rm := range rooms {
		send := func(m client.Message) {
			m.Room = rm.id
			unacked.Add(1)
			r.backends[i%backendSessions].Send(r.ctx, m, func(_ client.Ack, err error) {
				r.failed("populate room "+rm.id, err)
				unacked.Done()
			})
		}
		owner := rm.members[0].id
		switch rm.access {
		case client.AccessOpen:
			send(client.Message{Kind: client.KindCreate, Access: rm.access})
		case client.AccessGroup, client.AccessChannel:
			send(client.Message{Kind: client.KindCreate, Access: rm.access, ActAs: owner})
			for _, u := range rm.members[1:] {
				send(client.Message{Kind: client.KindJoin, ActAs: u.id})
			}
		}
		send(client.Message{ActAs: owner, Content: "Hello", Detail: &client.Detail{Silent: true}})
	}
	unacked.Wait()
}
