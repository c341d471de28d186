package router

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// AlertWhen registers the function that reports whether an app sends notifications about messages.
// It must be called before the node runs.
func (rt *Router) AlertWhen(alerting func(app string) bool) { rt.alerting = alerting }

// deriveLists selects the rules of derived conversation lists, once every replica has them.
func (rt *Router) deriveLists(c *room.Command) {
	if c.Kind >= room.Claim || c.ID.App == directory.SystemApp || !rt.cfg.Cluster.Supports(directory.LevelDerivedLists) {
		return
	}
	c.Options |= room.Derived
	if c.Kind <= room.Action && rt.alerting != nil && rt.alerting(c.ID.App) {
		c.Options |= room.Alerting
	}
}

// checkDefaultLevel validates a change of room.SettingNotify, which replicas may get only encrypted.
func (rt *Router) checkDefaultLevel(c *room.Command) error {
	switch {
	case c.Kind != room.Set || c.Detail == nil || c.Detail.Key != room.SettingNotify || c.Content == "":
		return nil
	case c.Content != room.NotifyAll && c.Content != room.NotifyMentions:
		return wire.Errorf(wire.CodeBadRequest, "invalid setting %s = %.40q: must be all or mentions", room.SettingNotify, c.Content)
	}
	return rt.requireFinal(directory.LevelDerivedLists, "setting "+room.SettingNotify)
}

// readEntries serves History.Entries. The page's LastSeq is set if no entry follows. That page also
// has the thread counts of all rooms, and the user's default level as Conversation.Notify.
func (rt *Router) readEntries(page *wire.Page, r room.Reader, inbox room.ID, after uint64, maxBytes int) [][]byte {
	events, more := room.Entries(r, inbox, after, maxBytes)
	if more {
		return events
	}
	page.LastSeq, page.Threads = page.HeadSeq, new(wire.ThreadPage)
	for name, n := range room.ThreadCountsByRoom(r, inbox) {
		page.Threads.Threads = append(page.Threads.Threads, &wire.ThreadState{Room: name, RoomUnreadReplies: n.Replies, RoomUnreadThreads: n.Threads})
	}
	if len(page.Threads.Threads) > 0 {
		page.UnreadReplies = room.ThreadBadge(r, replica.DecodeEvent, inbox, rt.cfg.Cluster.Now().UnixMilli())
	}
	if level, ok := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordNotifications, room.DefaultNotifyRecord); ok {
		page.Conversation = &wire.Conversation{Notify: level.Type}
	}
	return events
}
