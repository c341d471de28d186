package home

import (
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// recordName names the one record of the collection room.RecordHome. It is the version of its format.
	recordName = "1"
	// leaderReadTimeout limits the wait for an inbox's leader, after which any replica will do.
	leaderReadTimeout = 3 * time.Second
)

// record is a user's home. Its JSON is the value of the inbox's record.
type record struct {
	Region string `json:"region,omitzero"` // "" if there is no home
	At     int64  `json:"at"`              // when it was chosen, in Unix milliseconds
	// Ready means that the user's rooms have followed.
	Ready bool `json:"ready,omitzero"`

	version uint64 // the seq of the record; 0 if the inbox has none
}

// inDirectory returns a user's home if the directory decides it.
func inDirectory(state *directory.State, app, user string) (_ record, decides bool) {
	h := state.UserHome(app, user)
	return record{Region: h.Region, At: h.At, Ready: h.Region != "" && state.Delegated(app, h.Region)}, h.At != 0 || !state.HomesInInboxes(app)
}

func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

// HomeOf returns a user's home as the nearest replica has it, or "" if there is none. At a site it
// reads only the site's own inboxes.
func (s *Service) HomeOf(ctx context.Context, app, user string) (region string, err error) {
	if _, decides := inDirectory(s.cfg.Cluster.State(), app, user); decides || s.cfg.Cluster.AtSite() {
		return s.localHomeOf(app, user).Region, nil
	}
	h, err := s.read(ctx, app, user, false)
	return s.unlessLeftOut(app, user, h).Region, err
}

// Latest returns the last choice of a user's home.
func (s *Service) Latest(ctx context.Context, app, user string) (peerop.HomeChoice, error) {
	h, err := s.homeOf(ctx, app, user)
	return peerop.HomeChoice{User: user, Region: h.Region, At: h.At}, err
}

// homeOf returns a user's current home, or the last known one while the inbox is cut off.
func (s *Service) homeOf(ctx context.Context, app, user string) (record, error) {
	if h, decides := inDirectory(s.cfg.Cluster.State(), app, user); decides {
		return h, nil
	}
	h, err := s.readNewest(ctx, app, user)
	return s.unlessLeftOut(app, user, h), err
}

// unlessLeftOut hides a home that a restore has brought back without moving the inbox there.
func (s *Service) unlessLeftOut(app, user string, h record) record {
	state := s.cfg.Cluster.State()
	g, _ := state.Group(s.cfg.Router.LikelyGroup(inboxOf(app, user)))
	if site, _ := state.Site(h.Region); h.Ready && !g.In(h.Region) && site.Removed == 0 {
		h.Region = ""
	}
	return h
}

// readNewest reads from the inbox's leader if that answers, and otherwise from any replica.
func (s *Service) readNewest(ctx context.Context, app, user string) (record, error) {
	if !s.cfg.Router.RoomCutOff(inboxOf(app, user)) {
		attempt, cancel := context.WithTimeout(ctx, leaderReadTimeout)
		defer cancel()
		if h, err := s.read(attempt, app, user, true); err == nil {
			return h, nil
		}
	}
	return s.read(ctx, app, user, false)
}

// localHomeOf returns a user's home if this node stores it, and otherwise the zero record.
func (s *Service) localHomeOf(app, user string) record {
	h, decides := inDirectory(s.cfg.Cluster.State(), app, user)
	if decides {
		return h
	}
	if loc, _ := s.cfg.Router.Known(inboxOf(app, user)); loc.Exists && !loc.Unconfirmed && s.cfg.Replicas.Has(loc.Group) {
		ctx, cancel := context.WithTimeout(context.Background(), retryDelay) // the inbox may have just left
		defer cancel()
		h, _ = s.read(ctx, app, user, false)
	}
	return s.unlessLeftOut(app, user, h)
}

// read returns the home in a user's inbox.
func (s *Service) read(ctx context.Context, app, user string, linearizable bool) (h record, _ error) {
	events, err := s.cfg.Router.Records(ctx, app, user, room.RecordHome, recordName, linearizable)
	if err != nil {
		return h, err
	}
	if len(events) > 0 {
		if json.Unmarshal([]byte(events[0].Content), &h) != nil {
			h = record{} // an invalid record, which only a faulty site can write, counts as no home
		}
		h.version = events[0].Seq
	}
	if at := s.cfg.Revocations.ErasedAt(app, user, s.cfg.Cluster.Now().UnixMilli()); at > 0 && at+1 >= h.At { // as the directory removes a home
		return record{At: at + 1, version: h.version}, nil
	}
	return h, nil
}

// write replaces the record of the version that h was read with. Unless h is ready, the user's rooms
// then follow it.
func (s *Service) write(ctx context.Context, app, user string, h record) error {
	value, err := json.Marshal(h)
	if err != nil {
		return err
	}
	c := room.PutRecord(app, user, room.RecordHome, recordName, string(value)).IfVersion(h.version)
	if !h.Ready {
		c.Consumers = consumerName
	}
	if _, err = s.cfg.Router.SendWait(ctx, c); wire.Code(err) == wire.CodeConflict {
		return wire.Errorf(wire.CodeUnavailable, "the home of %q has just changed", user).After(retryDelay)
	}
	return err
}
