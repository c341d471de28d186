package messenger

import (
	"cmp"
	"fmt"
	"time"

	"github.com/starling-im/starling/client"
)

const checkRetryDelay = 200 * time.Millisecond

// checkUnread compares users' lists with what was sent and read, and returns the number of entries.
func (r *run) checkUnread(c *population) (checked int) {
	users := c.users
	if r.Check == CheckConnected {
		users = users[:r.Connected]
	}
	r.forEach(users, func(_ int, u *user, backend *client.Client) {
		r.failed("confirm the unread counts of user "+u.id, r.eventually(func() error {
			unread, err := r.unreadCounts(u, backend)
			return cmp.Or(err, u.compare(unread))
		}))
	})
	for _, u := range users {
		checked += len(u.rooms)
	}
	return checked
}

// eventually repeats a failing check for settleTimeout, because lists may lag.
func (r *run) eventually(check func() error) error {
	for deadline := r.now() + r.settleTimeout(); ; {
		if err := check(); err == nil || r.now() > deadline || !r.pause(checkRetryDelay) {
			return err
		}
	}
}

func (r *run) unreadCounts(u *user, backend *client.Client) (map[string]int, error) {
	unread := map[string]int{}
	for before, more := uint64(0), len(u.rooms) > 0; more; {
		list, next, err := r.listPage(u, backend, before)
		if err != nil {
			return nil, err
		}
		for _, c := range list {
			unread[c.Room] = c.Unread
		}
		before, more = next, next != 0
	}
	return unread, nil
}

// compare returns the first difference between a list's unread counts and the expected ones.
func (u *user) compare(unread map[string]int) error {
	for _, rm := range u.rooms {
		got, listed := unread[rm.id]
		if !listed {
			return fmt.Errorf("room %s of %d members is not in the list", rm.id, len(rm.members))
		}
		if want := u.unreadIn(rm); got != want {
			return fmt.Errorf("room %s of %d members has %d unread messages, want %d", rm.id, len(rm.members), got, want)
		}
	}
	return nil
}

func (u *user) unreadIn(rm *room) (n int) {
	var read uint64
	if rm == u.open {
		read = u.read.Load()
	}
	if read == 0 && u != rm.members[0] {
		n++ // the greeting
	}
	for _, m := range rm.messages {
		if m.sender != u && m.seq.Load() > read {
			n++
		}
	}
	return n
}
