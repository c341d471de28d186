package room

import (
	"encoding/binary"
	"slices"
)

// Conversation is a user's view of a room, as their inbox has it. The last event of the inbox
// that is about a room has all of it.
type Conversation struct {
	Room string
	Role Role // of the user there; 0 = unknown, below Invited: it is over
	// Deleted: it is over for all.
	Deleted bool
	Epoch   uint64 // of the room
	Head    uint64 // its last event that the inbox has heard of
	Count   uint64 // how many messages there are up to Head
	// Kept: the inbox hears all that happens there; else who wants to know has to ask the room.
	Kept bool
	Last Glimpse // the last message
	// What lists show of the room itself.
	Access         Access
	Title, Picture string // its settings of that name

	Read      uint64 // up to where the user has read
	ReadCount uint64 // how many messages there are up to Read
	Delivered uint64 // up to where a device of the user has the messages
	// Own are the seqs of the user's own messages and of deleted ones after Read, at most OwnKept. Of those before
	// them OwnMore are not listed, of which OwnUpto is the last: who reads up to one of these has
	// more to read than is counted, until they read on.
	Own              []uint64
	OwnMore, OwnUpto uint64
	// Mentions are the seqs of messages after Read that are for the user, at most
	// MentionsKept. Unmentions are those that were and are not any more; only in commands.
	Mentions, Unmentions []uint64
	// Alerts are the seqs of the last MaxAlerts unread messages that have alerted the user.
	// AlertsChanged is the inbox event that last added one, or removed the newest.
	Alerts        []uint64
	AlertsChanged uint64
	// Only in updates: deleted messages that had mentions, and the authors of Mentions and Alerts.
	Withdrawn []uint64
	Senders   []Sender

	// What the user has said of it.
	Unread           bool // is to be shown as unread
	Pinned, Archived bool
	Muted            uint64 // until when nothing alerts the user, Unix milliseconds
	Hidden           Hidden // on all devices of the user; others see it
}

// Glimpse is what a list of conversations shows of a message.
type Glimpse struct {
	Seq, TS          uint64
	User, Type, Text string // the text has at most GlimpseBytes
	Preview          string // see PreviewOf; empty if it equals Text
	Origin           string // the original author of a forwarded message
}

// The bounds of a Conversation.
const (
	GlimpseBytes = 200 // a title, too
	PictureBytes = 500 // a longer one is not in inboxes
	OwnKept      = 200
	MentionsKept = 100
)

// What a Mark says of a conversation, as the key of its Detail: the field of that name counts.
const (
	MarkRead      = "read" // which ends that it is shown as unread
	MarkDelivered = "delivered"
	MarkUnread    = "unread"
	MarkPinned    = "pinned"
	MarkArchived  = "archived"
	MarkMuted     = "muted"
	MarkHidden    = "hidden" // one range more, up to which the user has read
)

// Unreads returns how many messages the user has yet to read: those after Read that others
// have written, and that were not deleted.
func (c *Conversation) Unreads() uint64 {
	own := uint64(len(c.Own)) + c.OwnMore
	if c.Count < c.ReadCount+own {
		return 0
	}
	return c.Count - c.ReadCount - own
}

// Quiet reports whether nothing there is to alert the user at a time, in Unix milliseconds.
func (c *Conversation) Quiet(now int64) bool { return c.Archived || int64(c.Muted) > now }

// Over reports whether the user is not there any more.
func (c *Conversation) Over() bool { return c.Role != 0 && c.Role < Invited }

// hear returns what the inbox knows after news of a room. News may come twice, and late.
func (c Conversation) hear(n *Conversation) Conversation {
	switch {
	case n.Epoch != c.Epoch && c.Head > 0: // what was read may not be there any more
		c.Read, c.ReadCount, c.Delivered = min(c.Read, n.Head), min(c.ReadCount, n.Count), min(c.Delivered, n.Head)
		c.Hidden = c.Hidden.upto(n.Head)
		c.Head, c.Own, c.OwnMore, c.OwnUpto, c.Mentions = 0, nil, 0, 0, nil
	case n.Head < c.Head:
		return c
	}
	if n.Over() {
		c = Conversation{Room: c.Room, Hidden: c.Hidden}
	}
	c.Role, c.Deleted, c.Epoch, c.Head, c.Count, c.Kept, c.Last = n.Role, n.Deleted, n.Epoch, n.Head, n.Count, n.Kept, n.Last
	c.Access, c.Title, c.Picture = n.Access, n.Title, n.Picture
	c.Own = append(slices.Clone(c.Own), after(n.Own, max(c.Read, c.OwnUpto))...)
	slices.Sort(c.Own)
	c.Own = slices.Compact(c.Own)
	if more := len(c.Own) - OwnKept; more > 0 {
		c.OwnMore, c.OwnUpto, c.Own = c.OwnMore+uint64(more), c.Own[more-1], c.Own[more:]
	}
	c.Mentions = slices.DeleteFunc(slices.Clone(c.Mentions), func(seq uint64) bool { return slices.Contains(n.Unmentions, seq) })
	c.Mentions = append(c.Mentions, n.Mentions...)
	slices.Sort(c.Mentions)
	c.Mentions = slices.Compact(c.Mentions)
	if more := len(c.Mentions) - MentionsKept; more > 0 {
		c.Mentions = c.Mentions[more:]
	}
	return c.read(n.Read, n.ReadCount)
}

// read returns c when the user has read up to a seq.
func (c Conversation) read(upto, count uint64) Conversation {
	if upto > c.Read {
		c.Read, c.ReadCount = upto, count
	}
	c.Own, c.Mentions = after(c.Own, c.Read), after(c.Mentions, c.Read)
	if c.Read >= c.OwnUpto {
		c.OwnMore, c.OwnUpto = 0, 0
	}
	return c
}

// after returns those of rising seqs that are after one; nil if none is.
func after(seqs []uint64, seq uint64) []uint64 {
	i, _ := slices.BinarySearch(seqs, seq+1)
	if i == len(seqs) {
		return nil
	}
	return seqs[i:]
}

// mark returns c after what its user says of it.
func (c Conversation) mark(key string, n *Conversation) (Conversation, *Refusal) {
	switch key {
	case MarkRead:
		c = c.read(n.Read, n.ReadCount)
		c.Unread = false
	case MarkDelivered:
		c.Delivered = max(c.Delivered, n.Delivered)
	case MarkUnread:
		c.Unread = n.Unread
	case MarkPinned:
		c.Pinned = n.Pinned
	case MarkArchived:
		c.Archived = n.Archived
	case MarkMuted:
		c.Muted = n.Muted
	case MarkHidden:
		if len(n.Hidden) != 2 || n.Read < n.Hidden[1] {
			return c, refuse(CodeBadRequest, "cannot hide these messages: give one range that ends at or before the last read message")
		}
		c = c.read(n.Read, n.ReadCount)
		c.Hidden = c.Hidden.with(n.Hidden[0], n.Hidden[1])
		return c, c.Hidden.wellFormed()
	default:
		return c, refuse(CodeBadRequest, "unknown conversation mark %q", key)
	}
	return c, nil
}

func (c *Conversation) wellFormed() *Refusal {
	if r := checkName("the conversation's room", c.Room, longRoomBytes); r != nil {
		return r
	}
	l := &c.Last
	switch {
	case c.Count > c.Head || c.ReadCount > c.Read || max(c.Head, c.Read, c.Delivered) >= lastSeq:
		return refuse(CodeBadRequest, "invalid conversation: it has more messages than events, or its seq is out of range")
	case c.Role > Owner, c.Access > Inbox:
		return refuse(CodeBadRequest, "unknown role or room type: %v, %v", c.Role, c.Access)
	case exceeds(c.Title, GlimpseBytes), exceeds(c.Picture, PictureBytes):
		return refuse(CodeTooLarge, "a title can have at most %d bytes, and a picture at most %d", GlimpseBytes, PictureBytes)
	case c.Muted > maxTS || l.TS > maxTS:
		return refuse(CodeBadRequest, "time %d is out of range", max(c.Muted, l.TS))
	case exceeds(l.Text, GlimpseBytes), exceeds(l.Preview, GlimpseBytes), len(l.Origin) > NameBytes, len(l.User) > NameBytes, len(l.Type) > NameBytes:
		return refuse(CodeTooLarge, "the message preview has %d bytes, the limit is %d", len(l.Text), GlimpseBytes)
	}
	return c.Hidden.wellFormed()
}

// The encoding of a Conversation: the bits of what is yes or no, all numbers and then all texts
// that are not of a list, and the lists, each after its length. All numbers are uvarints.
func (c *Conversation) append(dst []byte) []byte {
	yes := uint64(0)
	for i, b := range c.bits() {
		if *b {
			yes |= 1 << i
		}
	}
	dst = binary.AppendUvarint(dst, yes)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(c.Role)), uint64(c.Access))
	for _, n := range c.numbers() {
		dst = binary.AppendUvarint(dst, *n)
	}
	for _, text := range c.texts() {
		dst = appendString(dst, *text)
	}
	for _, list := range c.lists() {
		dst = binary.AppendUvarint(dst, uint64(len(*list)))
		for _, seq := range *list {
			dst = binary.AppendUvarint(dst, seq)
		}
	}
	return c.appendExtension(dst)
}

// decodeConversation decodes what append made. Anything else it makes something of which the
// encoding is another one.
func decodeConversation(b string) *Conversation {
	c, s := new(Conversation), scanner{rest: []byte(b)}
	yes := s.number()
	for i, b := range c.bits() {
		*b = yes&(1<<i) != 0
	}
	c.Role, c.Access = Role(s.number()), Access(s.number())
	for _, n := range c.numbers() {
		*n = s.number()
	}
	for _, text := range c.texts() {
		*text = s.text()
	}
	for _, list := range c.lists() {
		for n := s.number(); n > 0 && !s.bad; n-- {
			*list = append(*list, s.number())
		}
	}
	if len(s.rest) > 0 {
		c.decodeExtension(&s)
	}
	return c
}

func (c *Conversation) bits() []*bool {
	return []*bool{&c.Kept, &c.Unread, &c.Pinned, &c.Archived, &c.Deleted}
}

func (c *Conversation) numbers() []*uint64 {
	return []*uint64{
		&c.Epoch, &c.Head, &c.Count, &c.Last.Seq, &c.Last.TS, &c.Read, &c.ReadCount, &c.Delivered, &c.OwnMore, &c.OwnUpto, &c.Muted,
	}
}

func (c *Conversation) texts() []*string {
	return []*string{&c.Room, &c.Last.User, &c.Last.Type, &c.Last.Text, &c.Title, &c.Picture}
}

// said are those that people have written.
func (c *Conversation) said() []*string {
	return []*string{&c.Last.Text, &c.Title, &c.Picture, &c.Last.Preview}
}

func (c *Conversation) lists() []*[]uint64 {
	return []*[]uint64{&c.Own, &c.Mentions, &c.Unmentions, (*[]uint64)(&c.Hidden)}
}
