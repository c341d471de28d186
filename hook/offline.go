package hook

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/starling-im/starling/room"
)

// Offline is the kind of events that alert users who have no session anywhere. They come of the
// users' inboxes, which hear of each message, and are owed as what happens in any room is.
const Offline = "offline"

const (
	// OfflineEvery is how often a webhook hears of one user: of the first message after a pause at
	// once, then of what is new in each room together. As often nodes are asked whether the user is
	// there.
	OfflineEvery = 3 * time.Second
	// OfflineFor is how old a message may be that alerts somebody.
	OfflineFor = time.Hour
)

// Device is a device that the app's backend notifies itself, through a vendor that nodes do not call.
type Device struct {
	ID      string `json:"device"`
	Address string `json:"address"`
}

// DevicesFunc returns the devices to list in the offline events of an inbox.
type DevicesFunc func(group uint32, inbox room.ID) ([]Device, error)

// ListDevices makes offline events list the user's devices. Call it before Run.
func (c *Courier) ListDevices(devices DevicesFunc) { c.devices = devices }

func isInbox(id room.ID) bool { return strings.HasPrefix(id.Room, room.InboxID("")) }

const (
	// UsersAsked bounds the users for whom nodes are asked at once.
	UsersAsked = 256
	// askedFor is for how long it is known that somebody is away, where an endpoint has no time.
	askedFor = time.Minute
)

// presence is what is known of the user of an inbox.
type presence struct {
	known uint64    // the seq up to which it is: what came later is asked about again
	away  bool      // they had no session then
	asked time.Time // when that was
	asks  bool      // they are to be asked for
}

// ask has the courier find out whether the user of an inbox is away, before a webhook has a turn
// with it: nodes may be far. They are asked for many users of an app at once, and meanwhile others
// gather. It is called with mu held.
func (c *Courier) ask(l *ledger) {
	if l.asks || !c.table.Running() {
		return
	}
	l.asks = true
	app := l.ID.App
	waiting, runs := c.asking[app]
	c.asking[app] = append(waiting, l)
	if !runs {
		c.table.Go(func(ctx context.Context) { c.askAll(ctx, app) })
	}
}

func (c *Courier) askAll(ctx context.Context, app string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.asking[app]) > 0 && ctx.Err() == nil {
		all := c.asking[app]
		some := all[:min(len(all), UsersAsked)]
		c.asking[app] = all[len(some):]
		c.mu.Unlock()
		c.learn(ctx, app, some)
		c.mu.Lock()
		for _, l := range some {
			l.asks = false
			c.offer(l)
		}
	}
	delete(c.asking, app)
}

// learn asks for the users of some inboxes. It is called without mu.
func (c *Courier) learn(ctx context.Context, app string, some []*ledger) {
	users, heads := make([]string, len(some)), make([]uint64, len(some))
	c.mu.Lock()
	for i, l := range some {
		users[i], heads[i] = room.Parties(l.ID.Room)[0], l.Head
	}
	c.mu.Unlock()
	now, away := time.Now(), c.source.Away(ctx, app, users)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, l := range some {
		l.known, l.away, l.asked = heads[i], away[users[i]], now
	}
}

// alerts returns what encodes the events of an inbox whose user is away, nil for those that alert
// nobody.
func alerts(inbox room.ID, badge uint64, devices []Device) func(*room.Event) []byte {
	now := time.Now().UnixMilli()
	return func(e *room.Event) []byte {
		d := e.Detail
		if e.Kind != room.News || d == nil || d.Conversation == nil || d.Silent || d.Conversation.Quiet(now) || now-e.TS >= OfflineFor.Milliseconds() {
			return nil
		}
		last := alertAbout(d.Conversation, e.User)
		if last.Seq == 0 {
			return nil
		}
		return encodeOffline(inbox, badge, devices, e, last)
	}
}

// alertAbout returns the message that an alert shows: the conversation's last one, unless the
// recipient wrote it. Then only a mention is worth an alert, and the inbox knows just its seq.
func alertAbout(c *room.Conversation, recipient string) room.Glimpse {
	switch n := len(c.Mentions); {
	case c.Last.Seq != 0 && c.Last.User != recipient:
		return c.Last
	case n > 0 && c.Mentions[n-1] > c.Last.Seq:
		return room.Glimpse{Seq: c.Mentions[n-1]}
	}
	return room.Glimpse{}
}

// encodeOffline encodes what alerts the user of an inbox.
func encodeOffline(inbox room.ID, badge uint64, devices []Device, e *room.Event, last room.Glimpse) []byte {
	c := e.Detail.Conversation
	return encodeData(TypePrefix+Offline, e.MsgID, e.TS, data{
		App: inbox.App, Room: c.Room, Seq: last.Seq, Epoch: c.Epoch, TSMs: cmp.Or(int64(last.TS), e.TS), User: last.User,
		Type: last.Type, Content: last.Text, Preview: last.PreviewText(), To: e.User, Badge: badge, Devices: devices,
	})
}
