package locality

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/ops/locality/evidence"
	"github.com/starling-im/starling/room"
)

// fileBytesPerEventByte is how many bytes of an attached file cost as much to move as one of an event,
// which the target must replay.
const fileBytesPerEventByte = 16

// snapshot is what a check knows of a room.
type snapshot struct {
	use   geo.RoomUse
	users []string // those of use.Participants; nil if the room is gone or has nobody
}

// readRoom describes a room from the local replica.
func (s *Service) readRoom(key groupRoom) (snap snapshot, _ error) {
	id, now := key.id, s.cfg.Cluster.Now()
	err := s.cfg.Replicas.Read(key.group, func(r consensus.Reader) {
		state, exists := room.Load(r, id)
		if !exists || state.Deleted {
			return
		}
		after := room.Before(r, replica.DecodeEvent, id, now.Add(-evidence.Window).UnixMilli())
		authors, meanBytes := s.sample(r, id, evidence.Samples(after, state.Head))
		snap.use = geo.RoomUse{
			Inbox: state.Access == room.Inbox, Age: ageOf(r, id, &state, now),
			Sends: state.Head - after, Bytes: meanBytes * (state.Head - state.Cut), Moves: state.Stay,
		}
		members := room.Parties(id.Room)
		if snap.use.Inbox {
			authors = nil
		} else if members == nil && evidence.NeedsMembers(len(authors)) {
			members = someMembers(r, id)
		}
		members = slices.DeleteFunc(members, func(user string) bool { return !s.isPerson(id.App, user) })
		snap.users, snap.use.Participants = evidence.Weigh(authors, members)
	})
	return snap, err
}

// sample returns the people who wrote the messages among some events, and the mean cost of an event in bytes.
func (s *Service) sample(r room.Reader, id room.ID, seqs []uint64) (authors []string, meanBytes uint64) {
	var bytes uint64
	decrypter := s.cfg.Keys.Decrypter(id)
	for _, seq := range seqs {
		for _, encoded := range room.Read(r, id, seq-1, 1, 0) {
			e, _ := decrypter.Decode(encoded) // an unreadable event counts only by its size
			bytes += uint64(len(encoded)) + fileBytes(e.Detail)/fileBytesPerEventByte
			isMessage := e.Kind == room.Message || e.Kind == room.Action
			if isMessage && !e.Detail.Imported() && s.isPerson(id.App, e.User) {
				authors = append(authors, e.User)
			}
		}
	}
	return authors, bytes / uint64(max(1, len(seqs)))
}

func (s *Service) isPerson(app, user string) bool {
	return user != "" && !room.OfMesh(user) && !s.cfg.IsBot(app, user)
}

func fileBytes(d *room.Detail) (bytes uint64) {
	if d == nil || d.Attachments == "" {
		return 0
	}
	var files []room.Attachment
	_ = json.Unmarshal([]byte(d.Attachments), &files) // the room has checked it
	for _, f := range files {
		bytes += uint64(max(0, f.Size))
	}
	return bytes
}

// ageOf returns the time since a room's first event. A room whose first events have expired is old.
func ageOf(r room.Reader, id room.ID, state *room.State, now time.Time) time.Duration {
	if first := room.Read(r, id, 0, 1, 0); state.Cut == 0 && len(first) > 0 {
		if e, err := replica.DecodeEvent(first[0]); err == nil {
			return now.Sub(time.UnixMilli(e.TS))
		}
	}
	return evidence.Window
}

func someMembers(r room.Reader, id room.ID) (users []string) {
	for _, p := range room.People(r, id, "", evidence.MaxMembers) {
		if p.Role != room.Banned && p.Role != room.Outsider {
			users = append(users, p.User)
		}
	}
	return users
}

// locateUsers adds the participants' whereabouts. A user whose inbox is at a site counts where the room
// is, because the site may reach the cluster through any region.
func (s *Service) locateUsers(ctx context.Context, app string, snap *snapshot) error {
	errs := make([]error, len(snap.users))
	var reads sync.WaitGroup
	for i, name := range snap.users {
		reads.Go(func() {
			user, p := appUser{app, name}, &snap.use.Participants[i]
			atSite := func() bool { return s.cfg.Cluster.State().IsSite(s.regionOf(user.inbox())) }
			if user.inbox().Validate() == nil && !atSite() {
				record, _, err := s.readRecord(ctx, user)
				p.Whereabouts, errs[i] = record.Whereabouts, err
			}
			if atSite() { // the read may have followed a redirect
				p.Whereabouts, errs[i] = geo.Whereabouts{Home: s.cfg.Cluster.LeaderRegion(snap.use.Current.Region)}, nil
			}
		})
	}
	reads.Wait()
	return cmp.Or(errs...)
}
