package stored

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// LookupTimeout limits one request, which a client would retry for as long as its room is unavailable.
const LookupTimeout = time.Minute

// maxEvents limits the events of one room.
const maxEvents = 50_000_000

// Read reads a room. Of a channel that no import has created, it reads only the first event.
func Read(ctx context.Context, c *client.Client, system, id string) (*Room, error) {
	r := New(system)
	direct := room.Parties(id) != nil
	err := r.describe(ctx, c, id)
	if err == nil {
		err = eachEvent(ctx, c, id, func(e client.Event) bool {
			r.Add(e)
			return direct || r.Imported()
		})
	}
	switch code := wire.Code(err); {
	case code == wire.CodeDeleted:
		r.Deleted = true
	case err != nil && code != wire.CodeNotFound:
		return nil, fmt.Errorf("cannot read room %q: %w", id, err)
	}
	return r, nil
}

// describe reads what the events do not show.
func (r *Room) describe(ctx context.Context, c *client.Client, id string) error {
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	shown, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: id})
	r.Group = shown.Access == client.AccessGroup.String()
	for _, seq := range shown.Pinned {
		r.Pins[seq] = true
	}
	return err
}

// ErasedUsers returns the users that the app has ever erased.
func ErasedUsers(ctx context.Context, c *client.Client) (map[string]bool, error) {
	users := map[string]bool{}
	err := eachEvent(ctx, c, room.ErasedRoom, func(e client.Event) bool {
		if e.Kind == client.KindMessage && e.Type != "" {
			users[e.Type] = true
		} else if e.Detail != nil && e.Detail.Subject != "" { // a restore has recorded it
			users[e.Detail.Subject] = true
		}
		return true
	})
	if err != nil && wire.Code(err) != wire.CodeNotFound {
		return nil, fmt.Errorf("cannot read the list of erased users: %w", err)
	}
	return users, nil
}

// eachEvent visits a room's events until visit returns false. The first page is short, because it often does so at once.
func eachEvent(ctx context.Context, c *client.Client, id string, visit func(client.Event) bool) error {
	for after, limit := uint64(0), 1; after < maxEvents; limit = wire.PageEvents {
		request, cancel := context.WithTimeout(ctx, LookupTimeout)
		page, err := c.History(request, id, after, limit, client.Linearizable())
		cancel()
		for _, e := range page.Events {
			if after = e.Seq; !visit(e) {
				return nil
			}
		}
		if err != nil || !page.More {
			return err
		}
	}
	return fmt.Errorf("it has more than the limit of %d events", maxEvents)
}
