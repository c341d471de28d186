package messenger

import (
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
)

const (
	// markInterval is the shortest time between two read marks of a user, as in the UI kit.
	markInterval = 500 * time.Millisecond
	// reconnectDelay lets the cluster process the disconnects and the missed messages.
	reconnectDelay = 2 * time.Second
)

func (r *run) connect(community *population) {
	r.forEach(community.users[:r.Connected], func(i int, u *user, _ *client.Client) {
		c, err := r.Dial(r.ctx, u.id, i)
		if !r.failed("connect a user", err) {
			u.client = c
		}
	})
}

// subscribe makes each connected user watch the conversation list and the open room.
func (r *run) subscribe(community *population) {
	lists, screens := make([]map[string]*receiver, r.Connected), make([]*receiver, r.Connected)
	for i, u := range community.users[:r.Connected] {
		lists[i] = map[string]*receiver{}
		for _, rm := range u.rooms {
			if !r.NoLists && r.isLive(rm) {
				lists[i][rm.id] = rm.addReceiver(pathList, u)
			}
		}
		if u.open != nil {
			screens[i] = u.open.addReceiver(pathDelivery, u)
		}
	}
	r.forEach(community.users[:r.Connected], func(i int, u *user, _ *client.Client) {
		if !r.NoLists {
			r.watchList(u, func(c *client.Conversation) { lists[i][c.Room].record(c.Head, r.now()) })
		}
		if u.open != nil {
			r.watchRoom(u, screens[i])
		}
	})
}

func (r *run) watchRoom(u *user, screen *receiver) {
	sub, err := u.client.FollowFromHead(r.ctx, u.open.id)
	if r.failed("subscribe to a room", err) {
		return
	}
	newest := make(chan client.Event, 1)
	if !r.NoMarks {
		r.workers.Go(func() { r.markRead(u, newest) })
	}
	r.workers.Go(func() {
		for {
			events, err := sub.NextBatch(r.ctx, math.MaxInt)
			if r.failed("receive a message", err) {
				return
			}
			last := events[len(events)-1]
			screen.record(last.Seq, r.now())
			select {
			case <-newest:
			default:
			}
			newest <- last
		}
	})
}

func (r *run) markRead(u *user, newest <-chan client.Event) {
	for {
		select {
		case <-r.ctx.Done():
			return
		case e := <-newest:
			next := r.now() + markInterval
			if _, err := u.client.Read(r.ctx, u.id, e); r.failed("mark a room as read", err) {
				return
			}
			u.read.Store(e.Seq)
			r.marks.Add(1)
			r.pause(next - r.now())
		}
	}
}

// connectedAt returns the connected users of a rate.
func (r *run) connectedAt(rate float64) (users []*user) {
	for _, c := range r.communitiesAt(rate) {
		users = append(users, c.users[:r.Connected]...)
	}
	return users
}

// disconnect suspends the users of a rate, and sends a message to the smallest room of each.
func (r *run) disconnect(rate float64) {
	users := r.connectedAt(rate)
	r.forEach(users, func(_ int, u *user, _ *client.Client) { u.client.Suspend() })
	for i, u := range users {
		rm := u.open
		if rm == nil {
			continue
		}
		if !r.NoLists {
			rm = slices.MinFunc(u.rooms, func(a, b *room) int { return len(a.members) - len(b.members) })
		}
		other := rm.members[(slices.Index(rm.members, u)+1)%len(rm.members)]
		r.missed = append(r.missed, r.send(r.backends[i%backendSessions], rm.addMessage(other, r.now())))
	}
	r.await(r.missed, pathAck)
	r.pause(reconnectDelay)
}

// reconnect resumes the users at once, and waits until all have caught up.
func (r *run) reconnect(rate float64) {
	for _, u := range r.connectedAt(rate) {
		u.client.Resume()
	}
	r.await(r.missed, pathDelivery)
	r.await(r.missed, pathList)
}
