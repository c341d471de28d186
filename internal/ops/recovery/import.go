package recovery

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Adopt serves a Parts frame, as in relay.Backend. It imports rooms of a backup with the commands
// that move a room between groups. Each part succeeds or fails on its own.
func (s *Service) Adopt(ctx context.Context, req *wire.Parts) (*wire.Parts, error) {
	if len(req.Parts) > maxRoomsPerFrame {
		return nil, tooManyRooms(len(req.Parts))
	}
	results := make([]*wire.Part, len(req.Parts))
	var workers sync.WaitGroup
	for i, part := range req.Parts {
		workers.Go(func() {
			results[i] = &wire.Part{App: part.App, Room: part.Room}
			if err := s.importPart(ctx, part, results[i]); err != nil {
				results[i].Error = wire.AsError(err)
			}
		})
	}
	workers.Wait()
	return &wire.Parts{Parts: results}, nil
}

// importPart imports a part of one room and records the progress in result.
func (s *Service) importPart(ctx context.Context, p, result *wire.Part) error {
	id := room.ID{App: p.App, Room: p.Room}
	if room.NodesOnly(id.Room) {
		if err := s.cfg.Store.Require(); err != nil {
			return err
		}
	}
	state, err := room.DecodeState(p.State)
	if err != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid state of room %q: %v", p.Room, err)
	}
	events, err := decodeEvents(p)
	if err != nil {
		return err
	}
	if app, exists := s.cfg.Cluster.State().App(id.App); exists && state.Encrypted && !app.E2EEUsed { // the app was created anew
		change := directory.Change{SetApp: directory.AppSettings{App: id.App, Settings: directory.Settings{E2EEUsed: true}}}
		if err := s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change); err != nil {
			return err
		}
	}
	if room.UsesStreams(events) || slices.ContainsFunc(events, func(e room.Event) bool { return e.Extended() }) {
		if err := s.cfg.Cluster.Require(directory.LevelConsumers, "restoring streamed messages or other data of that level"); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(events, func(e room.Event) bool { return e.Signer() != "" }) {
		if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "restoring scheduled messages of that level"); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(events, func(e room.Event) bool { return e.Detail.CallState(e.Kind) != "" }) {
		if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "restoring calls"); err != nil {
			return err
		}
	}
	for _, data := range level5Data {
		if !slices.ContainsFunc(events, data.matches) {
			continue
		}
		if err := s.cfg.Cluster.Require(directory.LevelRelease05, "restoring "+data.name); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(events, func(e room.Event) bool { return router.UsesLevel6E2EE(e.Kind, e.Detail) }) {
		if err := s.cfg.Cluster.Require(directory.LevelRelease06, "restoring end-to-end encrypted rooms of that level"); err != nil {
			return err
		}
	}
	if err := s.requireRecentLevels(events); err != nil {
		return err
	}
	for i := range events {
		e := &events[i]
		e.DropSignIn(id) // no backup can know whether it has ended since; see admin.RestoreSignIns
		if !s.cfg.Cluster.Supports(directory.LevelRelease05) {
			e.Detail = e.Detail.WithoutNodeFields()
		}
		if err := s.cfg.Keys.Require(&room.Command{ID: id, Kind: e.Kind, Content: e.Content, Detail: e.Detail}); err != nil {
			return err
		}
		s.cfg.Keys.Ring().SealEvent(id, e, s.cfg.Cluster.Now())
	}
	return s.storePart(ctx, p, state, events, result)
}

// requireRecentLevels refuses events of feature level 7 or 8 that the cluster cannot import yet.
func (s *Service) requireRecentLevels(events []room.Event) error {
	switch {
	case slices.ContainsFunc(events, func(e room.Event) bool { return e.Unsent() }):
		return s.cfg.Cluster.Require(directory.LevelRelease08, "restoring refused scheduled messages")
	case slices.ContainsFunc(events, func(e room.Event) bool { return e.Detail.Merged() }):
		return s.cfg.Cluster.Require(directory.LevelRelease08, "restoring joins of several users")
	case slices.ContainsFunc(events, needsLevel7):
		return s.cfg.Cluster.Require(directory.LevelRelease07, "restoring rooms of that level")
	}
	return nil
}

// needsLevel7 reports whether only a cluster at feature level 7 can import an event.
func needsLevel7(e room.Event) bool {
	collections := []string{room.RecordNameLocks, room.RecordEmail, room.RecordInvitation}
	isRecord := e.Kind == room.Record && e.Detail != nil && slices.Contains(collections, e.Detail.Key)
	isArchiving := e.Detail.HasReturnAfter() || e.Archives()
	startsGroupCall := e.Detail.CallState(e.Kind) == room.GroupCallStarted
	return isRecord || isArchiving || startsGroupCall
}

// level5Data lists the events that only a cluster at feature level 5 can import.
var level5Data = []struct {
	name    string
	matches func(room.Event) bool
}{
	{"the regions of users", isRegionRecord},
	{"the accounts of a single sign-on", isAccountRecord},
	{"saved messages", isSavedRecord},
	{"end-to-end encrypted rooms and their devices", usesE2EE},
}

func usesE2EE(e room.Event) bool { return (&room.Command{Kind: e.Kind, Detail: e.Detail}).UsesE2EE() }

func isSavedRecord(e room.Event) bool {
	return e.Kind == room.Record && e.Detail != nil && e.Detail.Key == room.RecordSaved
}

func isAccountRecord(e room.Event) bool {
	return e.Kind == room.Record && e.Detail != nil && (e.Detail.Key == room.RecordAccount || e.Detail.Key == room.RecordSubjects)
}

// storePart stores the checked events of a part, and opens the room after the last one.
func (s *Service) storePart(ctx context.Context, p *wire.Part, state room.State, events []room.Event, result *wire.Part) error {
	id := room.ID{App: p.App, Room: p.Room}
	location, err := s.findForImport(ctx, id)
	if err != nil {
		return err
	}
	group, absent := s.importTarget(id, location, p.Region)
	if absent {
		result.AfterSeq, err = s.importEvents(ctx, group, room.Part{ID: id, Access: state.Access, After: p.AfterSeq, Events: events})
		if err == nil && group != location.Group { // after the events, because a redirect to nothing may be dropped
			_, err = s.cfg.Router.ProposeWait(ctx, location.Group, room.Command{ID: id, Kind: room.Elsewhere, Placement: location.Placement, Group: group})
		}
		switch {
		case err != nil || !p.Whole:
		case result.AfterSeq > state.Head:
			err = wire.Errorf(wire.CodeConflict, "the room already has more events in this cluster than in the backup")
		default:
			_, err = s.cfg.Router.ProposeWait(ctx, group, room.Arrival(id, state))
		}
		if wire.Code(err) == wire.CodeConflict {
			err = s.discardPartial(ctx, group, id)
		}
	}
	if !absent || wire.Code(err) == wire.CodeExists {
		result.AfterSeq, err = s.checkSameHistory(ctx, id, state)
		result.Present = err == nil
	}
	if err != nil || !p.Whole {
		return err
	}
	return s.finishRoom(ctx, id, group, p.Erased)
}

// findForImport is Router.Find, but also asks the group's leader for a redirect. Unlike a send, an
// import would replace the redirect, and so hide the room to which it leads.
func (s *Service) findForImport(ctx context.Context, id room.ID) (router.Location, error) {
	location, err := s.cfg.Router.Find(ctx, id)
	if err == nil && !location.Exists && location.Placement > 0 {
		current, err := s.cfg.Router.Probe(ctx, location.Group, id, true)
		if current.Unconfirmed {
			return current, nil
		}
		// The import of a partly imported room must continue. Earlier releases may word that error differently.
		if err != nil && !router.IsArriving(err, id) && s.cfg.Cluster.Supports(directory.LevelLifecycle) {
			return location, err
		}
	}
	return location, err
}

// finishRoom announces a restored store, or removes erased users from a restored room.
func (s *Service) finishRoom(ctx context.Context, id room.ID, group uint32, erased room.Erased) error {
	if id.Room == room.StoreRoom {
		return s.cfg.Store.Announce(ctx, id.App)
	}
	for user, erasedAt := range erased {
		args := peerop.RemoveErasedMemberArgs{App: id.App, Group: group, Room: id.Room, User: user, Before: erasedAt}
		if _, err := query.CallLeader(ctx, s.cfg.Registry, group, peerop.RemoveErasedMember, args); err != nil {
			return err
		}
	}
	return nil
}

// decodeEvents decodes the events of a part, which must be consecutive.
func decodeEvents(p *wire.Part) ([]room.Event, error) {
	events := make([]room.Event, len(p.Events))
	for i, encoded := range p.Events {
		e, err := replica.DecodeEvent(encoded)
		if err != nil {
			return nil, err
		}
		if want := p.AfterSeq + uint64(i) + 1; e.Seq != want {
			return nil, wire.Errorf(wire.CodeBadRequest, "room %q has event %d where event %d is expected", p.Room, e.Seq, want)
		}
		events[i] = e
	}
	return events, nil
}

// importEvents proposes a part's events to a group and returns the last event that the group has then.
// After an interrupted restore the group may have some of them already.
func (s *Service) importEvents(ctx context.Context, group uint32, p room.Part) (head uint64, err error) {
	for end := p.After + uint64(len(p.Events)); len(p.Events) > 0; {
		var commands []room.Command
		for rest := p; len(rest.Events) > 0; {
			c, n := rest.Command()
			commands = append(commands, c)
			rest.After, rest.Events = rest.After+uint64(n), rest.Events[n:]
		}
		if head, err = s.proposeAll(ctx, group, commands); err != nil || head <= p.After || head >= end {
			return head, err
		}
		p.Events, p.After = p.Events[head-p.After:], head
	}
	return p.After, nil
}

// proposeAll pipelines commands. It returns the highest acknowledged seq and the first error.
func (s *Service) proposeAll(ctx context.Context, group uint32, commands []room.Command) (seq uint64, err error) {
	type result struct {
		ack *wire.Ack
		err error
	}
	results := make(chan result, len(commands))
	generation := s.cfg.Router.Generation()
	for _, c := range commands {
		s.cfg.Router.Propose(group, generation, c.Append(nil), func(ack *wire.Ack, err error) { results <- result{ack, err} })
	}
	for range commands {
		select {
		case r := <-results:
			seq = max(seq, r.ack.GetSeq())
			if err == nil {
				err = r.err
			}
		case <-ctx.Done():
			return 0, wire.Errorf(wire.CodeUnavailable, "group %d did not respond in time", group)
		}
	}
	return seq, err
}

// discardPartial removes what an unfinished restore of another backup left of a room.
// It always returns an error, because the client must start the room again.
func (s *Service) discardPartial(ctx context.Context, group uint32, id room.ID) error {
	for {
		ack, err := s.cfg.Router.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Forget})
		if err != nil {
			return err
		}
		if ack.Seq == 0 {
			return wire.Errorf(wire.CodeConflict, "the room had data from another, unfinished restore, which is now removed: restore it again")
		}
	}
}

// checkSameHistory returns the head of an existing room if the room once was in the given state.
// A matching message ID proves that all earlier events match too.
func (s *Service) checkSameHistory(ctx context.Context, id room.ID, state room.State) (head uint64, err error) {
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{AfterSeq: state.Head - 1, Limit: 1, Linearizable: true}, wire.PageBytes)
	switch {
	case err != nil:
		return 0, err
	case len(page.Events) == 0 || page.Events[0].MsgId != state.MsgID():
		return 0, wire.Errorf(wire.CodeExists, "the room already exists with a different history")
	}
	return page.HeadSeq, nil
}
