package search

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// scope returns the rooms to search by name, and which further rooms each group is to list.
func (pg *page) scope(ctx context.Context) (rooms []string, list string, err error) {
	app, exists := pg.s.cfg.Cluster.State().App(pg.request.App)
	switch {
	case !exists:
		return nil, "", wire.Errorf(wire.CodeNotFound, "app %s does not exist", pg.request.App)
	case len(pg.named) > 0:
		rooms = pg.searchable(pg.named)
		if app.E2EEUsed && len(rooms) == 1 && pg.isEncrypted(ctx, pg.id(rooms[0])) {
			return nil, "", cluster.RoomEncrypted(pg.id(rooms[0]), "search on the server")
		}
		return rooms, "", pg.lookUpHidden(ctx, rooms)
	case pg.request.Reader == "":
		return nil, peerop.SearchAllRooms, nil
	case app.GuestSearch != directory.GuestSearchAll && pg.isForGuest():
		// A room's ID may be all that keeps other guests out of it.
		return nil, "", wire.Errorf(wire.CodeForbidden, "a guest must name the room to search, for example with in:lobby").
			WithReason("room_required")
	}
	list = peerop.SearchOpenRooms // the reader needs no membership for these
	if pg.request.Guest {
		return nil, list, nil
	}
	inbox, err := pg.conversations(ctx)
	switch skipped := pg.skipInbox(err); {
	case pg.channels != "" && skipped:
		return pg.searchable(pg.channels.Names()), "", nil
	case pg.channels != "": // no group lists further rooms
		list = ""
	case skipped:
		return nil, peerop.SearchReadableRooms, nil
	}
	for _, c := range inbox.Rooms {
		rooms, pg.hidden[c.Room] = append(rooms, c.Room), c.Hidden
	}
	pg.roomsLimited = inbox.Limited
	return pg.searchable(rooms), list, err
}

// isForGuest reports whether a guest searches, or a backend does for one.
func (pg *page) isForGuest() bool {
	_, hasGuestID := pg.s.cfg.Users.Account(pg.request.Reader)
	return pg.request.Guest || hasGuestID
}

// isEncrypted reports whether the reader sees a room as end-to-end encrypted.
func (pg *page) isEncrypted(ctx context.Context, id room.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	head, _ := pg.readHead(ctx, id, &wire.History{Limit: router.HeadOnly, User: pg.request.Reader}) // the search reports an unreachable room
	return head.GetEncrypted() && !head.Barred
}

// skipInbox reports whether err means that the site is cut off from the reader's inbox, and lists
// that among the gaps.
func (pg *page) skipInbox(err error) bool {
	offline := pg.s.cfg.Peers.IsOffline(err)
	if offline {
		pg.fail(admin.SearchGap{Room: room.InboxID(pg.request.Reader)}, err)
	}
	return offline
}

// conversations lists the reader's inbox.
func (pg *page) conversations(ctx context.Context) (result peerop.SearchInboxResult, err error) {
	id := pg.id(room.InboxID(pg.request.Reader))
	ask := func(group uint32) (peerop.SearchInboxResult, error) {
		if err := pg.s.cfg.Cluster.CheckTransit(id, group); err != nil {
			return peerop.SearchInboxResult{}, err
		}
		to := target{app: id.App, group: group, linearizable: pg.request.Linearizable}
		args := func(linearizable, _ bool) peerop.SearchInboxArgs {
			return peerop.SearchInboxArgs{App: id.App, User: pg.request.Reader, Group: group, Linearizable: linearizable}
		}
		listed, stale, err := askOrCopy(ctx, pg.s, to, peerop.SearchInbox, pg.s.listInbox, args)
		if stale {
			pg.markStale(group)
		}
		return listed, err
	}
	location, err := pg.s.cfg.Router.Find(ctx, id)
	if err != nil {
		return result, err
	}
	if result, err = ask(location.Group); err != nil || result.Found {
		return result, err
	}
	group, exists, err := pg.locate(ctx, id)
	if err != nil || !exists {
		return result, err
	}
	if result, err = ask(group); err == nil && !result.Found {
		err = wire.Errorf(wire.CodeUnavailable, "the inbox of %q is moving to another group", pg.request.Reader)
	}
	return result, err
}

// locate finds a room's current group. A room that the reader may not read does not exist.
func (pg *page) locate(ctx context.Context, id room.ID) (group uint32, exists bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	head, err := pg.readHead(ctx, id, &wire.History{Limit: router.HeadOnly, User: pg.request.Reader, Linearizable: pg.request.Linearizable})
	if err != nil || head.HeadSeq == 0 || head.Barred || head.Deleted {
		return 0, false, err
	}
	location, err := pg.s.cfg.Router.Find(ctx, id)
	return location.Group, true, err
}

// readHead reads a page without events, from the copy if the room's site is offline.
func (pg *page) readHead(ctx context.Context, id room.ID, h *wire.History) (*wire.Page, error) {
	rt := pg.s.cfg.Router
	group := rt.LikelyGroup(id)
	read := func(ctx context.Context) (*wire.Page, error) { return rt.Read(ctx, id, h, 0) }
	head, err := router.UnlessSiteOffline(ctx, rt, group, read)
	if err == nil || rt.OfflineSite(group) == "" {
		return head, err
	}
	h.Linearizable = false
	if head, err = read(ctx); err == nil {
		pg.markStale(group)
	}
	return head, err
}

// lookUpHidden reads what the reader has hidden in rooms that pg.hidden does not have yet.
// An inbox keeps the hidden ranges of a room that its user has left, but does not list that room.
func (pg *page) lookUpHidden(ctx context.Context, rooms []string) (err error) {
	user := pg.request.Reader
	if user == "" || pg.request.Guest {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	forEach(slices.DeleteFunc(distinct(rooms), func(name string) bool { _, known := pg.hidden[name]; return known }), func(name string) {
		h := &wire.History{Limit: router.HeadOnly, User: user, Linearizable: pg.request.Linearizable, Conversation: &wire.Conversation{Room: name}}
		entry, readErr := pg.readHead(ctx, pg.id(room.InboxID(user)), h)
		if pg.s.cfg.Peers.IsOffline(readErr) {
			// Without a local replica, the user finds what they have hidden, as in history.
			h.Linearizable, readErr = false, nil
			entry, _ = pg.s.cfg.Router.Read(ctx, pg.id(room.InboxID(user)), h, 0)
		}
		pg.mu.Lock()
		defer pg.mu.Unlock()
		pg.hidden[name], err = entry.GetConversation().GetHidden(), cmp.Or(err, readErr)
	})
	return err
}

// distinct returns a sorted copy without duplicates.
func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
