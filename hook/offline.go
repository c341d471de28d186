package hook

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/room"
)

// Offline is the kind of the webhook event that reports a new message for a user who has no session
// on any node. These events derive from updates to the user's inbox, and use the same durable
// backlog as room events.
const Offline = "offline"

const (
	// OfflineEvery is the minimum interval between offline deliveries, and between presence
	// lookups, for one user. The first message after a quiet period is reported at once; later ones
	// are combined per room.
	OfflineEvery = 3 * time.Second
	// OfflineFor is the age beyond which a message no longer causes an offline event.
	OfflineFor = time.Hour
)

// Device is a user's push device, as listed in an offline event. The app's backend notifies it
// itself, through a push vendor that nodes do not call.
type Device struct {
	ID      string `json:"device"`
	Address string `json:"address"`
}

// DevicesFunc returns the devices to list in the offline events of an inbox.
type DevicesFunc func(group uint32, inbox room.ID) ([]Device, error)

// ListDevices makes offline events list the user's devices. Call it before Run.
func (c *Courier) ListDevices(devices DevicesFunc) { c.devices = devices }

// QuietFunc returns a function that reports whether a time is in the quiet hours of an inbox's user.
type QuietFunc func(group uint32, inbox room.ID) (func(time.Time) bool, error)

// ObeyQuietHours drops the offline events that arise, or would be sent, in their user's quiet
// hours. Call it before Run.
func (c *Courier) ObeyQuietHours(quiet QuietFunc) { c.quiet = quiet }

func isInbox(id room.ID) bool { return strings.HasPrefix(id.Room, room.InboxID("")) }

const (
	// UsersAsked limits the users in one presence lookup (Source.Away).
	UsersAsked = 256
	// presenceTTL is how long a lookup stays valid while the inbox waits for a busy endpoint.
	presenceTTL = time.Minute
)

// presence is the result of the last presence lookup for an inbox's user.
type presence struct {
	checkedSeq    uint64    // last seq that the lookup covers; later events need a new one
	offline       bool      // the user had no session
	checkedAt     time.Time // time of the lookup
	lookupPending bool      // a lookup is queued or running
}

// queueLookup schedules a presence lookup for an inbox's user. Other nodes may be distant, so
// lookups are batched per app and run before the inbox takes a delivery slot. It is called with mu
// held.
func (c *Courier) queueLookup(l *roomState) {
	if l.lookupPending || !c.table.Running() {
		return
	}
	l.lookupPending = true
	app := l.ID.App
	waiting, runs := c.lookups[app]
	c.lookups[app] = append(waiting, l)
	if !runs {
		c.table.Go(func(ctx context.Context) { c.runLookups(ctx, app) })
	}
}

func (c *Courier) runLookups(ctx context.Context, app string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.lookups[app]) > 0 && ctx.Err() == nil {
		all := c.lookups[app]
		batch := all[:min(len(all), UsersAsked)]
		c.lookups[app] = all[len(batch):]
		c.mu.Unlock()
		c.lookUpPresence(ctx, app, batch)
		c.mu.Lock()
		for _, l := range batch {
			l.lookupPending = false
			c.offer(l)
		}
	}
	delete(c.lookups, app)
}

// lookUpPresence refreshes the presence of the inboxes' users. It is called without mu.
func (c *Courier) lookUpPresence(ctx context.Context, app string, inboxes []*roomState) {
	users, heads := make([]string, len(inboxes)), make([]uint64, len(inboxes))
	c.mu.Lock()
	for i, l := range inboxes {
		users[i], heads[i] = room.Parties(l.ID.Room)[0], l.Head
	}
	c.mu.Unlock()
	now, away := time.Now(), c.source.Away(ctx, app, users)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, l := range inboxes {
		l.checkedSeq, l.offline, l.checkedAt = heads[i], away[users[i]], now
	}
}

// now returns the time to compare events with: that of the source, if it has a method Now.
func (c *Courier) now() time.Time {
	if clock, ok := c.source.(interface{ Now() time.Time }); ok {
		return clock.Now()
	}
	return time.Now()
}

// offlineEncoder returns the encoder for an inbox's events after a seq.
func (c *Courier) offlineEncoder(ctx context.Context, group uint32, inbox room.ID, after uint64) (_ func(*room.Event) []byte, err error) {
	var devices []Device
	if c.devices != nil {
		if devices, err = c.devices(group, inbox); err != nil {
			return nil, err
		}
	}
	isQuiet := func(time.Time) bool { return false }
	if c.quiet != nil {
		if isQuiet, err = c.quiet(group, inbox); err != nil {
			return nil, err
		}
	}
	recipient := data{App: inbox.App, Badge: c.source.Badge(group, inbox), Devices: devices}
	threads, hasThreads := c.source.(ThreadSource)
	if hasThreads {
		recipient.UnreadReplies = threads.ThreadBadge(group, inbox)
	}
	encode := alerts(recipient, c.now().UnixMilli(), func(g room.Glimpse) room.Glimpse { return c.namedPreview(ctx, inbox.App, g) })
	return func(e *room.Event) []byte {
		if isQuiet(c.now()) || isQuiet(time.UnixMilli(e.TS)) {
			return nil
		}
		if hasThreads && e.Detail != nil && e.Detail.ThreadState != nil {
			if threads.Muted(group, inbox, e.Detail.ThreadState.Room) { // a mute does not replace the thread's event
				return nil
			}
			return c.encodeReply(ctx, threads, inbox, after, e, recipient)
		}
		e = withPendingAlert(e, after)
		body := encode(e)
		if body != nil && hasThreads && lacksPreview(e) {
			return encode(withPreview(ctx, threads, inbox, e))
		}
		return body
	}, nil
}

// withPendingAlert returns e or, if e has replaced an undelivered alert for a mention or for the
// last message, an update about that alert. A thread reply, a follow, or any message at the
// notification level "mentions" would otherwise cancel it.
func withPendingAlert(e *room.Event, delivered uint64) *room.Event {
	if e.Kind != room.News || e.Detail == nil || e.Detail.Conversation == nil {
		return e
	}
	c := *e.Detail.Conversation
	seq := c.LastAlert()
	isRemoval := e.Detail.Silent && c.AlertsChanged == e.Seq
	if c.AlertsChanged <= delivered || isRemoval || seq == 0 || seq > c.Last.Seq {
		return e
	}
	if seq < c.Last.Seq {
		if !slices.Contains(c.Mentions, seq) {
			return e
		}
		c.Last = room.Glimpse{Seq: seq}
	}
	event, detail := *e, *e.Detail
	detail.Conversation, detail.Silent, event.Detail = &c, false, &detail
	return &event
}

// alerts returns an encoder for the inbox events of an offline user. The encoder returns nil for
// events that need no notification.
func alerts(recipient data, now int64, named func(room.Glimpse) room.Glimpse) func(*room.Event) []byte {
	return func(e *room.Event) []byte {
		d := e.Detail
		if e.Kind != room.News || d == nil || d.Conversation == nil || d.Silent || d.Conversation.Quiet(now) || now-e.TS >= OfflineFor.Milliseconds() {
			return nil
		}
		last := alertAbout(d.Conversation, e.User)
		if last.Seq == 0 {
			return nil
		}
		return encodeOffline(recipient, e, named(last))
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

// encodeOffline encodes an offline event for an inbox's user.
func encodeOffline(recipient data, e *room.Event, last room.Glimpse) []byte {
	c := e.Detail.Conversation
	preview := room.Shorten(last.PreviewText(), room.GlimpseBytes-utf8.UTFMax) // the inbox may have cut a longer one
	if c.Role == room.Invited {
		preview = "Invited you to join"
	}
	return encodeData(TypePrefix+Offline, e.MsgID, e.TS, data{
		App: recipient.App, Room: c.Room, Seq: last.Seq, Epoch: c.Epoch, TSMs: cmp.Or(int64(last.TS), e.TS), User: last.User,
		Type: last.Type, Content: last.Text, Preview: room.AlertText(preview), To: e.User,
		Badge: recipient.Badge, UnreadReplies: recipient.UnreadReplies, Devices: recipient.Devices,
		Invitation: c.Role == room.Invited,
	})
}
