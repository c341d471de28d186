package room

import (
	"encoding/binary"
	"slices"
)

// Conversation is one entry of a user's conversation list: the state of a room as recorded in the
// user's inbox. The latest inbox event about the room holds the complete value.
type Conversation struct {
	Room string
	Role Role // the user's role in the room; 0 = unknown, below Invited = no longer in the room
	// Deleted is true if the room was deleted.
	Deleted bool
	Epoch   uint64 // the room's epoch
	Head    uint64 // the seq of the room's last event known to the inbox
	Count   uint64 // the number of messages up to Head
	// Kept is true if the inbox gets every message of the room: always below feature level 4, and
	// from then on while a subscriber needs that. [Look] brings any entry up to date.
	Kept bool
	Last Glimpse // the last message
	// Access is the room's type.
	Access         Access
	Title, Picture string // the room's settings "title" and "picture"

	Read      uint64 // the seq up to which the user has read
	ReadCount uint64 // the number of messages up to Read
	Delivered uint64 // the seq up to which a device of the user has received messages
	// Own lists the seqs after Read that do not count as unread: the user's own messages and
	// deleted ones. It holds the newest OwnKept. OwnMore counts the older ones that were dropped,
	// and OwnUpto is the highest dropped seq. While Read is among the dropped seqs, the unread
	// count is too low. In an update, OwnUpto is the seq up to which the inbox's Own and Mentions
	// stay valid if the epoch has changed.
	Own              []uint64
	OwnMore, OwnUpto uint64
	// Mentions lists the seqs of up to MentionsKept unread messages that mention the user.
	// Unmentions, set only in updates, lists messages that no longer mention the user.
	Mentions, Unmentions []uint64
	// Alerts are the seqs of the last MaxAlerts unread messages that have alerted the user.
	// AlertsChanged is the inbox event that last added one, or removed the newest.
	Alerts        []uint64
	AlertsChanged uint64
	// Withdrawn and Senders are set only in updates. Withdrawn lists deleted messages that had
	// mentions, and Senders the authors of the messages in Mentions and Alerts.
	Withdrawn []uint64
	Senders   []Sender

	// The remaining fields are set by the user, with a Mark command.
	Unread           bool // manually marked as unread
	Pinned, Archived bool
	Muted            uint64 // alerts are suppressed until this time, in Unix milliseconds
	Hidden           Hidden // events hidden on all of this user's devices; other users still see them
	// Notify is the notification level, such as NotifyMentions; "" = the user's default. In an
	// update, it is the room's default if that is not NotifyAll.
	Notify string
	// ReturnAfter, if not 0, limits Archived: a direct message or a mention after this seq brings the
	// conversation back. It needs feature level 7.
	ReturnAfter uint64
}

// Glimpse is the preview of a room's last message in a conversation list.
type Glimpse struct {
	Seq, TS          uint64
	User, Type, Text string // Text is the content, truncated to GlimpseBytes
	Preview          string // see PreviewOf; empty if it equals Text
	Origin           string // the original author of a forwarded message
}

// Limits of a Conversation.
const (
	GlimpseBytes = 200 // the size of a preview text or a title
	PictureBytes = 500 // the size of the picture setting; inboxes omit a longer one
	OwnKept      = 200 // the length of Conversation.Own
	MentionsKept = 100 // the length of Conversation.Mentions
)

// The values of Detail.Key in a Mark command. Each selects the field of Detail.Conversation that
// the command sets.
const (
	MarkRead      = "read" // also clears Unread
	MarkDelivered = "delivered"
	MarkUnread    = "unread"
	MarkPinned    = "pinned"
	MarkArchived  = "archived"
	MarkMuted     = "muted"
	MarkNotify    = "notify"
	MarkHidden    = "hidden" // hides one more range, which must end at or before Read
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

// Quiet reports whether the conversation is archived, or muted at now (Unix milliseconds). A direct
// conversation with ReturnAfter does not count as archived, because any new message brings it back.
func (c *Conversation) Quiet(now int64) bool {
	return c.Archived && !c.ReturnsWithAnyMessage() || int64(c.Muted) > now
}

// Over reports whether the user is no longer in the room: they left or were removed, or the room
// was deleted.
func (c *Conversation) Over() bool { return c.Role != 0 && c.Role < Invited }

// merge returns c with the update n applied. Updates may be duplicated or arrive out of order.
func (c Conversation) merge(n *Conversation) Conversation {
	switch {
	case n.Epoch != c.Epoch && c.Head > 0: // events that the user has read may have been lost
		c.Read, c.ReadCount, c.Delivered = min(c.Read, n.Head), min(c.ReadCount, n.Count), min(c.Delivered, n.Head)
		c.Hidden, c.ReturnAfter = c.Hidden.upto(n.Head), min(c.ReturnAfter, n.Head)
		lost := func(seq uint64) bool { return seq > n.OwnUpto }
		c.Head, c.Own, c.Mentions = 0, withoutSeqs(c.Own, lost), withoutSeqs(c.Mentions, lost)
		if lost(c.OwnUpto) || n.OwnUpto == 0 {
			c.OwnMore, c.OwnUpto = 0, 0
		}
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

// read returns c with its read position advanced to upto.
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

// after returns the elements of the sorted list seqs that are greater than seq, or nil.
func after(seqs []uint64, seq uint64) []uint64 {
	i, _ := slices.BinarySearch(seqs, seq+1)
	if i == len(seqs) {
		return nil
	}
	return seqs[i:]
}

// mark returns c with a Mark command applied.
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
		c.Archived, c.ReturnAfter = n.Archived, 0
		if n.Archived && n.ReturnAfter > 0 {
			c.ReturnAfter = max(n.ReturnAfter, c.Read) // another device may have seen more
		}
	case MarkMuted:
		c.Muted = n.Muted
	case MarkNotify:
		c.Notify = n.Notify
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
	case c.Count > c.Head || c.ReadCount > c.Read || max(c.Head, c.Read, c.Delivered, c.ReturnAfter) >= lastSeq:
		return refuse(CodeBadRequest, "invalid conversation: it has more messages than events, or its seq is out of range")
	case c.Role > Owner, c.Access > Inbox:
		return refuse(CodeBadRequest, "unknown role or room type: %v, %v", c.Role, c.Access)
	case exceeds(c.Title, GlimpseBytes), exceeds(c.Picture, PictureBytes):
		return refuse(CodeTooLarge, "a title can have at most %d bytes, and a picture at most %d", GlimpseBytes, PictureBytes)
	case !slices.Contains(notifyLevels[:], c.Notify):
		return refuse(CodeBadRequest, "unknown notification level %.40q: use all, mentions or none, or leave it empty for the default", c.Notify)
	case c.Muted > maxTS || l.TS > maxTS:
		return refuse(CodeBadRequest, "time %d is out of range", max(c.Muted, l.TS))
	case exceeds(l.Text, GlimpseBytes), exceeds(l.Preview, GlimpseBytes), len(l.Origin) > NameBytes, len(l.User) > NameBytes, len(l.Type) > NameBytes:
		return refuse(CodeTooLarge, "the message preview has %d bytes, the limit is %d", len(l.Text), GlimpseBytes)
	}
	return c.Hidden.wellFormed()
}

// append appends the encoding of c: a bit set of the booleans, the numbers, the strings, and the
// lists, each preceded by its length. All numbers are uvarints.
func (c *Conversation) append(dst []byte) []byte {
	yes := uint64(max(0, slices.Index(notifyLevels[:], c.Notify))) << notifyShift
	for i, b := range c.bits() {
		if *b {
			yes |= 1 << i
		}
	}
	if c.ReturnAfter > 0 {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, yes|hasReturnAfter), c.ReturnAfter)
	} else {
		dst = binary.AppendUvarint(dst, yes)
	}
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

// decodeConversation decodes what append made. decodeDetail detects damage by encoding the result
// again.
func decodeConversation(b string) *Conversation {
	c, s := new(Conversation), scanner{rest: []byte(b)}
	yes := s.number()
	for i, b := range c.bits() {
		*b = yes&(1<<i) != 0
	}
	c.Notify = notifyLevels[yes>>notifyShift&3]
	if yes&hasReturnAfter != 0 {
		c.ReturnAfter = s.number()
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

// userTexts returns the fields that hold user content.
func (c *Conversation) userTexts() []*string {
	return []*string{&c.Last.Text, &c.Title, &c.Picture, &c.Last.Preview}
}

func (c *Conversation) lists() []*[]uint64 {
	return []*[]uint64{&c.Own, &c.Mentions, &c.Unmentions, (*[]uint64)(&c.Hidden)}
}
