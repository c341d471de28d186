package room

import (
	"cmp"
	"maps"
	"slices"
)

// maxFanoutThreads is the number of changed threads at which an update covers no further events.
const maxFanoutThreads = 100

// threadFanout is the part of a fanout that concerns the followers of threads.
type threadFanout struct {
	threads  map[uint64]*changedThread // by root
	replies  map[uint64]*Detail        // the replies that alert followers, by seq
	departed map[string]bool           // the users who have left the room
}

// changedThread is a thread whose followers need an update.
type changedThread struct {
	all    bool     // all followers need it
	users  []string // otherwise, these have followed or unfollowed
	alerts []replyAlert
	added  []Sender // the new replies

	loaded          bool
	gone            bool     // the root is deleted
	replies, inRoom []uint64 // as ThreadState.Unread and InRoom for a user who has read nothing
	last            Event
}

// replyAlert is a reply that alerts followers, with the Detail that has its mentions.
type replyAlert struct {
	Sender
	detail *Detail
}

// planThreads finds the threads that the events up to t.head change. It may lower t.head.
func (t *fanout) planThreads() {
	if !hasFollowers(t, t.id) {
		return
	}
	t.threadFanout = threadFanout{map[uint64]*changedThread{}, map[uint64]*Detail{}, map[string]bool{}}
	t.each(t.after, t.head, func(e *Event) bool {
		switch d, user := e.Detail, t.state.departing(e); {
		case user != "":
			t.departed[user] = true
		case d == nil:
		case e.Kind == FollowThread:
			thread := t.changed(d.Target)
			thread.users = append(thread.users, e.User)
		case e.Kind.isMessage() && d.Thread != 0:
			t.planReply(e, e)
		case e.Kind == Edit && (d.Stream.IsEnd() || len(d.Mentions) > 0):
			edited, _ := loadEvent(t, t.decode, t.id, d.Target)
			t.planReply(&edited, e)
		case e.Kind == Recall && !d.erases(), e.Kind == Expire:
			t.planDeletion(e)
		}
		if len(t.threads) >= maxFanoutThreads {
			t.head = e.Seq
		}
		return e.Seq < t.head
	})
}

func (t *fanout) changed(root uint64) *changedThread {
	if t.threads[root] == nil {
		t.threads[root] = new(changedThread)
	}
	return t.threads[root]
}

// changedForAll records a change to a root or a reply. It returns nil if the thread has no followers.
func (t *fanout) changedForAll(message *Event) *changedThread {
	root := cmp.Or(cmp.Or(message.Detail, &Detail{}).Thread, message.Seq)
	if t.threads[root] == nil && len(t.followers(root, "", 1)) == 0 {
		return nil
	}
	thread := t.changed(root)
	thread.all = true
	return thread
}

// planReply records the event by, which has sent or edited a message.
func (t *fanout) planReply(message, by *Event) {
	thread, d := t.changedForAll(message), message.Detail
	if thread != nil && message == by {
		thread.added = append(thread.added, Sender{Seq: message.Seq, User: message.User})
	}
	if thread == nil || d == nil || d.Silent || by.Removed != "" || by.TS < t.old {
		return
	}
	stream := by.Detail.Stream
	complete := by.Kind != Edit && !stream.IsOpen() || stream.IsEnd() && stream.State != StreamCancelled
	if _, tracked := t.Get(replyKey(t.id, d.Thread, message.Seq)); tracked && complete {
		thread.alerts = append(thread.alerts, replyAlert{Sender{message.Seq, message.User, by.Seq}, by.Detail})
		t.replies[message.Seq] = d
	}
}

func (t *fanout) planDeletion(by *Event) {
	for seq := by.Detail.Target; seq <= max(by.Detail.Target, min(by.Detail.Upto, by.Seq-1)); seq++ {
		if loadFold(t, t.id, seq).Recalled == by.Seq {
			deleted, _ := loadEvent(t, t.decode, t.id, seq)
			t.changedForAll(&deleted)
		}
	}
}

// alertsInThread reports whether a message alerts a user through its thread, and so must not through
// the conversation.
func (t *fanout) alertsInThread(user string, seq uint64) bool {
	d := t.replies[seq]
	return d != nil && !(d.AlsoInRoom && t.state.notifiesAll()) && loadFollower(t, t.id, d.Thread, user).following
}

// followers returns the users after from who have a record for a thread.
func (t *fanout) followers(root uint64, from string, limit int) []string {
	return t.usersAfter(followerKey(t.id, root, ""), from, limit)
}

// usersAfter returns up to limit of the names that follow prefix in keys, starting after from.
func (t *fanout) usersAfter(prefix []byte, from string, limit int) (users []string) {
	t.Scan(slices.Concat(prefix, []byte(from), []byte{0}), slices.Concat(prefix, []byte{0xff}), func(key, _ []byte) bool {
		users = append(users, string(key[len(prefix):]))
		return len(users) < limit
	})
	return users
}

// threadPage returns the thread updates of the users after from, and up to last unless that is "".
// It ends the page earlier if they are too many, and returns the page's last user.
func (t *fanout) threadPage(from, last string) (updates []Command, next string) {
	roots := map[string][]uint64{} // by user; root 0 is the user's departure
	add := func(root uint64, users []string) {
		for _, user := range users {
			if user > from && (last == "" || user <= last) {
				roots[user] = append(roots[user], root)
			}
		}
	}
	// Each scan has more than a page, so the page ends before any user whom a scan has cut off.
	if t.state.Deleted {
		add(0, t.usersAfter(threadUserKey(t.id, ""), from, fanoutPageSize+1))
	} else {
		add(0, slices.Collect(maps.Keys(t.departed)))
		for root, thread := range t.threads {
			if add(root, thread.users); thread.all {
				add(root, t.followers(root, from, fanoutPageSize+1))
			}
		}
	}
	size := 0
	for _, user := range slices.Sorted(maps.Keys(roots)) {
		if size >= fanoutPageSize {
			return updates, next
		}
		updates = append(updates, t.threadUpdates(user, roots[user])...)
		size, next = size+len(roots[user]), user
	}
	return updates, last
}

// lateThreads returns the thread updates of users who await a retry; see Telling.Late.
func (t *fanout) lateThreads(late map[string]uint64) (updates []Command) {
	if t.threads == nil {
		return nil
	}
	for _, user := range slices.Sorted(maps.Keys(late)) {
		if late[user] < t.head { // each gets at least one command, whose ack is their progress
			updates = append(updates, t.departure(user))
			updates = append(updates, t.threadUpdates(user, slices.Collect(maps.Keys(t.threads)))...)
		}
	}
	return updates
}

// departure returns the update that ends the follows from before a user last left the room.
func (t *fanout) departure(user string) Command {
	state := ThreadState{Began: loadThreadUser(t, t.id, user).left}
	if t.state.Deleted {
		state.Began = t.state.Head
	}
	return t.threadCommand(user, state)
}

func (t *fanout) threadCommand(user string, state ThreadState) Command {
	state.Room, state.Epoch, state.Head = t.id.Room, Epoch(t, t.id), t.head
	detail := &Detail{ThreadState: &state, Silent: len(state.Alerts) == 0}
	return Command{ID: ID{t.id.App, InboxID(user)}, User: user, Kind: ThreadUpdate, Rank: Owner, Detail: detail}
}

// threadUpdates returns a user's updates for the given roots. An update has the thread's present
// state, not a difference, so it can be lost or repeated.
func (t *fanout) threadUpdates(user string, roots []uint64) (updates []Command) {
	role := t.standing(user).Role
	for _, root := range newest(roots, len(roots)) {
		if root == 0 {
			if c := t.departure(user); c.Detail.ThreadState.Began > t.after {
				updates = append(updates, c)
			}
			continue
		}
		f := loadFollower(t, t.id, root, user)
		if !f.following && f.began <= t.after {
			continue
		}
		state := ThreadState{Root: root, Began: f.began}
		if thread := t.loadThread(root); f.following && !thread.gone && role >= t.state.Needs(Reading) {
			state.Following, state.Read = true, f.read
			t.describeThread(&state, thread, user, role)
		}
		updates = append(updates, t.threadCommand(user, state))
	}
	return updates
}

// loadThread reads the replies of a changed thread, once.
func (t *fanout) loadThread(root uint64) *changedThread {
	thread := t.threads[root]
	if thread.loaded {
		return thread
	}
	t.Scan(appendSeqKey(nil, tableReply, t.id, root), appendSeqKey(nil, tableReply, t.id, root+1), func(key, value []byte) bool {
		seq := ^seqOfKey(key)
		if thread.replies = append(thread.replies, seq); scanThreadValue(value, true).number() == 1 {
			thread.inRoom = append(thread.inRoom, seq)
		}
		return len(thread.replies) < MaxUnreadReplies
	})
	fold, last := loadFold(t, t.id, root), root
	if len(thread.replies) > 0 {
		last = thread.replies[0]
	} else if fold.Replies > 0 && loadFold(t, t.id, fold.LastReply).Recalled == 0 { // an untracked reply
		last = fold.LastReply
	}
	slices.Reverse(thread.replies)
	slices.Reverse(thread.inRoom)
	thread.last, _ = loadEvent(t, t.decode, t.id, last)
	thread.loaded, thread.gone = true, fold.Recalled != 0
	return thread
}

// describeThread adds the replies after state.Read, and their alerts, to a follower's update.
func (t *fanout) describeThread(state *ThreadState, thread *changedThread, user string, role Role) {
	state.LastSeq, state.LastTS, state.Unread = thread.last.Seq, uint64(thread.last.TS), after(thread.replies, state.Read)
	if role >= Member && t.state.hasConversations() {
		state.InRoom = after(thread.inRoom, state.Read)
	}
	for _, a := range slices.Backward(thread.alerts) {
		mentioned := a.detail.mentions(user, role)
		switch {
		case a.Seq <= state.Read, t.state.notifiesAll() && slices.Contains(state.InRoom, a.Seq):
			continue
		case mentioned && len(state.Mentions) < maxUpdateAlerts:
			state.Mentions = append(state.Mentions, a.Seq)
		case len(state.Alerts) >= maxUpdateAlerts:
			continue
		}
		state.Alerts, state.Senders = append(state.Alerts, a.Seq), append(state.Senders, a.Sender)
	}
	slices.Sort(state.Alerts)
	slices.Sort(state.Mentions)
	if t.replyAuthors {
		state.addReplyAuthors(thread)
	}
}

// hasConversations reports whether the room updates its members' conversation lists.
func (s *State) hasConversations() bool { return s.Access == Direct || s.listedInInboxes() }
