package client

import (
	"cmp"
	"time"

	"github.com/google/uuid"

	"github.com/starling-im/starling/wire"
)

// Message is something to send to a room.
type Message struct {
	Room string
	// ID makes the send happen once, however often it is tried: it is unique
	// among the user's sends to the room (default: a UUIDv7).
	ID   string
	Kind Kind // default KindMessage
	// Access is what kind of room a KindCreate makes.
	Access Access
	// Type says what Content is, for the application; it may be empty.
	Type    string
	Content string
	Detail  *Detail // what else it says; nil = nothing
	// ActAs sends for another user, which the token must allow.
	ActAs string
	// Trace is an OpenTelemetry trace id under which nodes note what they do with the
	// message, and when; zero = not traced.
	Trace [16]byte
	// Level is what the message is to reach before its Ack (default LevelCommitted). With
	// LevelAccepted the Ack of a room that cannot be reached says that the node keeps the
	// message; one of a room that can be reached is committed as any other.
	Level Level
	// Settled is called once after an Ack of LevelAccepted, with the end: the Ack of
	// LevelCommitted, *Rejected, or *Unknown if the client was closed before. It must not
	// block. nil = nobody wants to know.
	Settled func(Ack, error)
}

// Ack says how safe a send is, and where in its room it is.
type Ack struct {
	ID    string // the message's
	Level Level  // LevelAccepted: it has no place yet, and Message.Settled will say more
	MsgID string // given by the server, sortable by time
	Seq   uint64
	Epoch uint64
	Time  time.Time
	// Duplicate: it had taken effect before; the rest is the first Ack.
	Duplicate bool
}

// Event is one entry of a room's history.
type Event struct {
	Room    string
	Seq     uint64 // 1, 2, 3 … in each room
	User    string
	Kind    Kind
	Type    string
	Content string
	Time    time.Time
	ID      string   // the message's
	MsgID   string   // given by the server, sortable by time
	Trace   [16]byte // the message's
	Detail  *Detail  // nil = it says nothing else
	Removed bool     // what was said is gone: it was taken back
	// Uncounted is how many events of the room up to this one are nothing to be read: Seq less
	// this is a count of messages.
	Uncounted uint64
	Fold      *Fold // what has become of it, only of Client.Messages; nil = nothing
}

// Page is a part of a room's history.
type Page struct {
	Events []Event
	Head   uint64 // the newest seq of the room
	Epoch  uint64
	More   bool   // there are events after this page
	Cut    uint64 // what was said up to this seq is not kept any more
	// First and Last are set by Client.Messages: nothing else stands between these seqs.
	First, Last uint64
	// Unread is how much there is to be read in all conversations that are neither muted nor
	// archived, if the page is the newest of an inbox.
	Unread int
	// SeenBy is who sees the user, if it is a page of an inbox, "" = nothing was said; and LastSeen
	// when they were last seen, the zero time = never.
	SeenBy   string
	LastSeen time.Time
	// Age is how old the page may be: it has all that was acknowledged before its
	// replica's leader said so, Age before the node answered. 0 if it was asked for
	// as Linearizable; negative = unknown. See docs/reference/reads.md.
	Age time.Duration
}

func newID() string {
	id, err := uuid.NewV7()
	if err != nil {
		panic("client: cannot read random numbers: " + err.Error())
	}
	return id.String()
}

func ackOf(a *wire.Ack) Ack {
	level := cmp.Or(Level(a.Level), LevelCommitted)
	return Ack{ID: a.ClientMsgId, Level: level, MsgID: a.MsgId, Seq: a.Seq, Epoch: a.Epoch, Time: time.UnixMilli(a.TsMs), Duplicate: a.Duplicate}
}

func eventOf(room string, e *wire.Event) Event {
	is := Event{
		Room: room, Seq: e.Seq, User: e.User, Kind: Kind(e.Kind), Type: e.Type, Content: e.Content,
		Time: time.UnixMilli(e.TsMs), ID: e.ClientMsgId, MsgID: e.MsgId,
		Detail: detailOf(e.Detail), Removed: len(e.Removed) > 0, Uncounted: e.Uncounted, Fold: foldOf(e.Fold),
	}
	copy(is.Trace[:], e.Trace)
	return is
}

func pageOf(room string, p *wire.Page) Page {
	page := Page{Head: p.HeadSeq, Epoch: p.Epoch, More: p.HasMore, First: p.FirstSeq, Last: p.LastSeq, Cut: p.CutSeq, Unread: int(p.UnreadMessages), Events: make([]Event, 0, len(p.Events)), Age: -1}
	if p.Seen != nil {
		page.SeenBy, page.LastSeen = SeenByEveryone, timeOf(p.Seen.LastMs)
		if p.Seen.Hidden {
			page.SeenBy = SeenByNobody
		} else if p.Seen.RoomsOnly {
			page.SeenBy = SeenByRooms
		}
	}
	if p.AgeMs != nil {
		page.Age = time.Duration(*p.AgeMs) * time.Millisecond
	}
	for _, e := range p.Events {
		page.Events = append(page.Events, eventOf(room, e))
	}
	return page
}
