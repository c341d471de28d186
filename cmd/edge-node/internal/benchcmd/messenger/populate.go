package messenger

import (
	"sync"

	"github.com/starling-im/starling/client"
)

// populate creates the rooms with their members, and sends a greeting to each.
func (r *run) populate(rooms []*room) {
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
