package conversations

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// serveFeed handles peerop.AwaitChanges.
func (s *Service) serveFeed(ctx context.Context, p relay.Peer, a peerop.AwaitChangesArgs) ([]peerop.RoomChange, error) {
	reports, err := s.watchers.await(ctx, sessionKey{p.Node, a.Session}, s.pollTimeoutFor(p.Node))
	changes, region := make([]peerop.RoomChange, len(reports)), s.regionOf(p.Node)
	for i, r := range reports {
		changes[i].ID = r.id
		switch {
		case len(r.events) == 0, region == "", !s.cfg.Cluster.AllowsTransit(r.id, r.group, region):
		case ownerOf(r.id) != r.id.Room:
			changes[i].InboxEvents = r.events
		default:
			changes[i].Messages = s.describeMessages(r.id, r.events)
		}
	}
	return changes, err
}

// describeMessages sums up a room's new events. It returns nil unless all are ordinary messages.
func (s *Service) describeMessages(id room.ID, events [][]byte) *peerop.NewMessages {
	news, decrypter := new(peerop.NewMessages), s.cfg.Keys.Decrypter(id)
	for _, b := range events {
		e, err := decrypter.Decode(b)
		if cmp.Or(err, decrypter.Err()) != nil || !isOrdinary(&e) {
			return nil
		}
		d := cmp.Or(e.Detail, &room.Detail{})
		news.Room.Head, news.Room.Count = e.Seq, e.Seq-e.Uncounted
		if d.Thread == 0 || d.AlsoInRoom {
			news.Authors = append(news.Authors, peerop.Author{Seq: e.Seq, User: e.User})
			news.Room.Last, news.Silent = e.ListPreview(), d.Silent
		}
	}
	return news
}

// isOrdinary reports whether a message changes the entries of all members in the same way, except its author's.
func isOrdinary(e *room.Event) bool {
	d := cmp.Or(e.Detail, &room.Detail{})
	mentions := len(d.Mentions) > 0 || d.Everyone != 0
	special := d.Imported() || d.Stream != nil || d.Subject != "" || d.Key == room.GroupCallStarted
	return !mentions && !special && e.Removed == ""
}

// receiveChange applies one report of a source's feed.
func (s *Service) receiveChange(from *source, c peerop.RoomChange) {
	if s.cfg.Cluster.BeyondUplink(from.node) { // a site has no say in what lists show
		c = peerop.RoomChange{ID: c.ID}
	}
	s.mirrors.report(from, c.ID, c.Messages)
	s.badges.counter(c.ID).Add(1)
	for _, event := range c.InboxEvents {
		s.live.inboxChanged(from, c.ID, event)
	}
	if len(c.InboxEvents) == 0 {
		s.live.changed(c.ID)
	}
}
