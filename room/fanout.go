package room

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Telling selects the events and recipients for [Tell].
type Telling struct {
	After uint64 // the updates cover events after this seq
	// From is the last user of the previous page, or "" for the first page. Recipients are paged in
	// the order of their IDs.
	From string
	// Late, if not nil, restricts the recipients to these users, who are awaiting a retry. It maps
	// each to the last seq that their inbox has; users who are up to date are skipped.
	Late map[string]uint64
	// Old is a cutoff in Unix milliseconds: earlier messages trigger no alert.
	Old int64
	// Extended adds previews and alerts, which need feature level 2.
	Extended bool
	// Invitations makes an invitation alert the invited user, which needs feature level 3.
	Invitations bool
	// KeepEarlier makes inboxes keep the own messages and mentions that precede the update when the
	// room's epoch changes, which needs feature level 3.
	KeepEarlier bool
	// Derived leaves out the members whom the events do not concern individually, and lets a message
	// alert in a room of any size. It needs feature level 4.
	Derived bool
	// ReplyAuthors lets inboxes leave the replies of blocked users out of threads. It needs feature level 5.
	ReplyAuthors bool
	// Alerted names more recipients, each with the seq up to which their inbox has all of their own
	// messages, or 0. Upto and To, if set, are the last event and the last user that were
	// considered for it, and limit the page.
	Alerted map[string]uint64
	Upto    uint64
	To      string
}

// Tell returns the pending inbox updates of a room, and the seq of the last event that they cover.
// They are one News for each recipient, and one ThreadUpdate for each changed thread and follower.
// next is the Telling.From of the next page of recipients, or "" after the last page.
func Tell(r Reader, decode func([]byte) (Event, error), id ID, opts Telling) (updates []Command, upto uint64, next string) {
	t, ok := newFanout(r, decode, id)
	if !ok {
		return nil, math.MaxUint64, ""
	}
	if NodesOnly(id.Room) { // a preview would copy secrets to an inbox
		return nil, t.state.Head, ""
	}
	if t.hasOnlyBlocks() {
		return nil, t.state.Head, ""
	}
	t.since, t.after, t.old, t.extended = opts.After, opts.After, opts.Old, opts.Extended
	t.invitations, t.keepEarlier = opts.Invitations, opts.KeepEarlier
	t.derived, t.replyAuthors = opts.Derived, opts.ReplyAuthors
	t.plan(min(t.state.Head, cmp.Or(opts.Upto, t.state.Head)))
	if opts.Late == nil {
		for user := range opts.Alerted {
			t.names[user] = true
		}
		if next = t.page(opts.From); opts.To != "" && (next == "" || opts.To < next) {
			next = opts.To
		}
		updates, next = t.threadPage(opts.From, next)
		for user := range t.names {
			if user > opts.From && (next == "" || user <= next) {
				t.to[user] = nil
			}
		}
	}
	for user, has := range opts.Late {
		if has < t.head && t.state.hasConversations() {
			t.to[user] = nil
		}
	}
	if t.derived {
		t.since = min(t.since, t.ownMessagesSince(opts.Alerted))
	}
	return slices.Concat(t.commands(), updates, t.lateThreads(opts.Late)), t.head, next
}

// fanout is the working state of one call of Tell or Summary.Derive.
type fanout struct {
	Reader
	threadFanout
	decode func([]byte) (Event, error)
	id     ID
	state  State
	epoch  uint64
	// The updates cover the events in (after, head]. Own messages and mentions are collected from
	// (since, head], which starts earlier if the room has not been notifying all members.
	since, after, head uint64
	old                int64 // as in Telling
	last               Glimpse
	lastAlerts         bool
	title, picture     string
	count              uint64
	names              map[string]bool // individual recipients
	minRole            Role            // users with at least this role are recipients too; 0 = none
	withdrawn          []uint64        // deleted messages that had mentions
	deleted            []uint64        // counted messages that were deleted
	to                 map[string]*recipient
	hidden             Hidden  // events hidden from the user of Derive
	blocked            Authors // whom that user has blocked

	extended bool              // as in Telling
	senders  map[uint64]Sender // of the messages that mention or alert a user

	invitations, keepEarlier, derived, replyAuthors bool // as in Telling
}

// recipient is the update being built for one user.
type recipient struct {
	Conversation
	user             string
	mayRead, alerted bool   // the user may read the room; the update triggers an alert
	floor            uint64 // see State.Floor
}

func newFanout(r Reader, decode func([]byte) (Event, error), id ID) (t fanout, ok bool) {
	t = fanout{Reader: r, decode: decode, id: id, names: map[string]bool{}, to: map[string]*recipient{}, senders: map[uint64]Sender{}}
	t.state, ok = Load(r, id)
	t.epoch = t.state.Epoch + readGroupEpoch(r)
	return t, ok
}

// hasOnlyBlocks reports whether Block has created the room, and no conversation has begun there.
func (t *fanout) hasOnlyBlocks() bool {
	s := &t.state
	if s.Access != Direct || !s.Marked || s.Encrypted {
		return false
	}
	return s.Head == s.Uncounted && t.noMessagesAfter(0)
}

// plan chooses t.head, at most upto, and the recipients of the events up to it.
func (t *fanout) plan(upto uint64) {
	joins, leaves, retitled, all := uint64(0), uint64(0), false, !t.derived
	t.head = max(t.after, min(upto, t.after+fanoutEvents))
	if t.planThreads(); !t.state.hasConversations() {
		return
	}
	t.each(t.after, t.head, func(e *Event) bool {
		switch e.Kind {
		case Join:
			joins += uint64(len(e.Joiners()))
		case Leave, Kick, Ban:
			leaves++
		}
		retitled = retitled || e.Kind == Recall && inInboxes(e.Detail.Key)
		all = all || t.state.concernsAll(e)
		t.addAffected(e)
		t.deleted = append(t.deleted, t.deletedBy(e)...)
		if max(len(t.withdrawn), len(t.deleted), int(joins)) >= fanoutEvents {
			t.head = e.Seq
		}
		return e.Seq < t.head
	})
	s, more := &t.state, t.laterChanges()
	switch {
	case s.notifiesAll():
		wasLarge := uint64(s.Members)+leaves+more > KeptMembers // perhaps
		if all || wasLarge {
			t.minRole = Member
		}
		if wasLarge {
			t.since -= min(t.since, ownMessagesInterval)
			t.deleted = t.deletedBetween(max(min(s.Cut, t.head), t.head-min(t.head, maxRecount)), t.head)
			t.deleted = t.deleted[max(0, len(t.deleted)-fanoutEvents):]
		}
	case uint64(s.Members) <= KeptMembers+joins+more: // the room may just have become too large, which all inboxes must learn
		t.minRole = Member
	}
	if (t.derived || !s.notifiesAll()) && t.head/ownMessagesInterval > t.after/ownMessagesInterval {
		t.since -= min(t.since, ownMessagesInterval)
		t.each(t.since, t.head, func(e *Event) bool {
			if e.Kind.isMessage() {
				t.addMentioned(&Detail{Mentions: []string{e.User}})
			}
			return true
		})
	}
	if s.Deleted && t.head == s.Head || retitled {
		t.minRole = Invited
	}
}

// laterChanges returns an upper bound of the joins and leaves after t.head.
func (t *fanout) laterChanges() uint64 {
	later := t.state.Head - min(t.head, t.state.Head)
	if later == 0 {
		return 0
	}
	if t.derived {
		later = min(later, t.state.Uncounted-(t.head-t.counted(t.head)))
	}
	return later + lastMerged(t, t.id, t.state.Head).extra - lastMerged(t, t.id, t.head).extra
}

// page adds one page of the users with t.minRole to the recipients. It returns the page's last
// user, or "" if no page follows.
func (t *fanout) page(from string) (last string) {
	if t.minRole == 0 {
		return ""
	}
	if _, a, b := private(t.id.Room); a != "" {
		t.names[a], t.names[b] = true, true
		return ""
	}
	people := People(t, t.id, from, fanoutPageSize)
	for _, p := range people {
		if p.Role >= t.minRole {
			t.names[p.User] = true
		}
	}
	if len(people) < fanoutPageSize {
		return ""
	}
	return people[len(people)-1].User
}

// commands returns one News command for each recipient.
func (t *fanout) commands() (news []Command) {
	t.buildUpdates()
	slices.Sort(t.withdrawn)
	for user, c := range t.to {
		c.Mentions = slices.DeleteFunc(c.Mentions, t.isWithdrawn)
		c.Unmentions = append(c.Unmentions, t.withdrawn...)
		if t.extended {
			t.addSenders(&c.Conversation)
		}
		if t.keepEarlier && c.Kept && c.Epoch > 1 { // a larger room may have reused seqs without an update
			c.OwnUpto = t.mentionsSince()
		}
		detail := &Detail{Conversation: &c.Conversation, Silent: !c.alerted}
		news = append(news, Command{ID: ID{t.id.App, InboxID(user)}, User: user, Kind: News, Rank: Owner, Detail: detail})
	}
	t.redactPreviews()
	slices.SortFunc(news, func(a, b Command) int { return strings.Compare(a.User, b.User) })
	return news
}

func (t *fanout) isWithdrawn(seq uint64) bool {
	_, gone := slices.BinarySearch(t.withdrawn, seq)
	return gone
}

// redactPreviews limits the preview text in a large room to the users whom the message mentions,
// because only their inboxes are updated when it is deleted.
func (t *fanout) redactPreviews() {
	if t.state.notifiesAll() {
		return
	}
	last, _ := loadEvent(t, t.decode, t.id, t.last.Seq)
	if last.Detail != nil && t.state.Members > CalledMembers {
		last.Detail = &Detail{Mentions: last.Detail.Mentions}
	}
	for user, c := range t.to {
		if last.Detail == nil || !last.Detail.mentions(user, c.Role) {
			c.Last.Text, c.Last.Preview = "", ""
		}
	}
}
