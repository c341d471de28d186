package pending

import "fmt"

// Check returns what does not fit together in the queue: what is kept is counted, and each lane
// has its sends in their order and will go on.
func (q *Queue) Check() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	kept, all := map[string]usage{}, usage{}
	for id, l := range q.lanes {
		u, err := l.check()
		if err == nil && l.held && l.calls == 0 && l.timer == nil && !q.closed {
			err = fmt.Errorf("%d sends are queued, but no retry is scheduled", len(l.known))
		}
		if err != nil {
			return fmt.Errorf("pending sends to room %q of %s: %w", id.Room, id.App, err)
		}
		kept[id.App] = kept[id.App].plus(u.sends, int(u.bytes))
		all = all.plus(u.sends, int(u.bytes))
	}
	for app, is := range q.apps {
		if kept[app] != is {
			return fmt.Errorf("the stored pending sends of app %s total %+v, but the counters are %+v", app, kept[app], is)
		}
	}
	if all != q.all {
		return fmt.Errorf("the stored pending sends total %+v, but the counters are %+v", all, q.all)
	}
	return q.refusals.check()
}

// check returns what the lane has that is kept.
func (l *lane) check() (kept usage, err error) {
	open, users, calls, bytes := 0, map[string]int{}, 0, 0
	for i, s := range l.sends {
		if s == nil {
			continue
		}
		if s.lane != l || s.place != l.first+uint64(i) {
			return kept, fmt.Errorf("the send at queue position %d records the position %d, or another queue", l.first+uint64(i), s.place)
		}
		open++
		user, _ := s.name()
		users[user]++
		if s.number > 0 {
			kept = kept.plus(1, s.size)
		}
		if s.calling {
			calls++
			bytes += s.size
		}
	}
	switch {
	case open == 0 || l.sends[0] == nil:
		return kept, fmt.Errorf("the queue has %d unfinished sends, but its first send is already finished", open)
	case open != len(l.known) || len(users) != len(l.users):
		return kept, fmt.Errorf("the queue has %d sends from %d users, but its index has %d sends from %d users", open, len(users), len(l.known), len(l.users))
	case kept.sends != l.kept || calls != l.calls || bytes != l.bytes:
		return kept, fmt.Errorf("the queue has %d stored sends and %d sends in progress with %d bytes, but the counters are %d, %d and %d", kept.sends, calls, bytes, l.kept, l.calls, l.bytes)
	case l.next < l.first || l.next > l.end() || l.unkept < l.first || l.unkept > l.end():
		return kept, fmt.Errorf("the next position to send (%d) or to store (%d) is outside the queue's range %d to %d", l.next, l.unkept, l.first, l.end())
	}
	return kept, nil
}

// check: each refusal can be found by its message, and has its turn to be forgotten.
func (x *refusals) check() error {
	found, ordered := 0, 0
	for _, all := range x.byRoom {
		found += len(all)
	}
	for app, all := range x.order {
		if ordered += len(all); len(all) == 0 || len(all) > RefusalsPerApp {
			return fmt.Errorf("invalid count %d of rejected sends stored for app %s", len(all), app)
		}
	}
	if found != ordered {
		return fmt.Errorf("the index has %d rejected sends, but the eviction list has %d", found, ordered)
	}
	return nil
}
