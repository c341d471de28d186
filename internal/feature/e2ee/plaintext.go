package e2ee

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// plainUse returns the room of a command without MLS data, and names the command if that room must be plain.
func (s *Service) plainUse(c *room.Command) (id room.ID, what string) {
	d := cmp.Or(c.Detail, &noDetail)
	switch {
	case c.Kind == room.Later && d.Conversation != nil && c.Content+d.Attachments+d.Metadata != "":
		return room.ID{App: c.ID.App, Room: d.Conversation.Room}, "scheduled messages"
	case d.Imported() && c.Kind != room.Create:
		return c.ID, "imports"
	case closesWithoutText(c):
		return c.ID, ""
	case d.Stream != nil:
		return c.ID, "streamed messages"
	case d.Forward != nil:
		return c.ID, "forwarded messages"
	case d.CallState(c.Kind) != "":
		return c.ID, "calls"
	case hasText(c):
		return c.ID, "plain text: use a client with encryption"
	case c.Kind == room.Invite && s.cfg.Access.IsBot(c.ID.App, d.Subject), c.Kind == room.Join && s.cfg.Access.IsBot(c.ID.App, c.User):
		return c.ID, "bots"
	}
	return c.ID, ""
}

var noDetail room.Detail

// closesWithoutText reports whether c changes a call's state, or aborts a streamed message. Both may have
// begun before their conversation was encrypted, and must not stay open.
func closesWithoutText(c *room.Command) bool {
	d := c.Detail
	if c.Kind != room.Edit || d == nil {
		return false
	}
	aborts := d.Stream.IsEnd() && d.Stream.State != room.StreamDone && c.Content+d.Stream.Reasoning == ""
	return aborts || d.CallState(c.Kind) != ""
}

func hasText(c *room.Command) bool {
	if c.Kind == room.Join || c.Kind == room.Leave {
		return c.Type+c.Content != ""
	}
	return c.Kind == room.Message || c.Kind == room.Action || c.Kind == room.Edit
}

func (s *Service) planPlain(c room.Command) router.Plan {
	plan := router.Plan{Command: c}
	id, what := s.plainUse(&c)
	if what == "" {
		return plan
	}
	plan.MapError = func(err error) error {
		if encrypted, _ := s.encrypted.get(id); !encrypted && !wire.AsError(err).Retryable { // a direct room may still be undecided
			s.encrypted.drop(id)
		}
		return err
	}
	if schedulesDirect(&c, id) || !s.isPlain(id) {
		plan.Wait = func(c room.Command) (room.Command, error) { return c, s.checkPlain(&c, id, what) }
	}
	return plan
}

// schedulesDirect reports whether a command schedules a message for a room that may just have been
// converted. Its text would go to an inbox, whose leader cannot check that.
func schedulesDirect(c *room.Command, id room.ID) bool { return c.ID != id && isDirect(id) }

// checkPlain returns an error if a room is encrypted, or may be.
func (s *Service) checkPlain(c *room.Command, id room.ID, what string) error {
	if encrypted, _ := s.known(id); encrypted && s.cfg.Router.RoomCutOff(id) {
		return cluster.RoomEncrypted(id, what)
	}
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	fromLeader := schedulesDirect(c, id) || isDirect(id) && s.cfg.Router.RoomCutOff(id)
	switch page, err := s.readHead(ctx, id, c.User, fromLeader); {
	case err != nil:
		return notSent(err)
	case !page.Encrypted:
		if c.ID != id {
			return nil
		}
		s.encrypted.drop(id)
		if page.HeadSeq > 0 { // the command decides a direct room, or fails
			s.encrypted.put(id, false)
			s.watchIfDirect(id, page.HeadSeq)
		}
		return nil
	case page.Deleted:
		return cluster.RoomDeleted(id)
	case page.Barred && !router.FromBackend(c):
		return wire.Errorf(wire.CodeNotFound, "room %s does not exist", id.Room)
	}
	return cluster.RoomEncrypted(id, what)
}

// readHead asks the leader if fromLeader is set, or if the nearest replica may be behind.
func (s *Service) readHead(ctx context.Context, id room.ID, reader string, fromLeader bool) (*wire.Page, error) {
	read := func(linearizable bool) (*wire.Page, error) {
		h := &wire.History{Limit: router.HeadOnly, User: reader, Linearizable: linearizable}
		return s.cfg.Router.Read(ctx, id, h, 0)
	}
	askLeader := func() (*wire.Page, error) { return read(true) }
	if !fromLeader && s.mayBeNewAndRemote(ctx, id) { // a first message would wait for both reads in turn
		askLeader = s.readAhead(askLeader)
	}
	page, err := read(fromLeader)
	if err != nil {
		return page, err
	}
	if mayBeBehind := page.HeadSeq == 0 || page.Encrypted && page.Barred; mayBeBehind && !fromLeader {
		page, err = askLeader()
	}
	if err == nil {
		s.Observe(id, page)
	}
	return page, err
}

// readAhead starts a read, and returns a function that waits for its outcome.
func (s *Service) readAhead(read func() (*wire.Page, error)) func() (*wire.Page, error) {
	var page *wire.Page
	var err error
	done := make(chan struct{})
	s.cfg.Tasks.Go(func() {
		defer close(done)
		page, err = read()
	})
	return func() (*wire.Page, error) { <-done; return page, err }
}

// mayBeNewAndRemote reports whether a room is not known to exist, and would be created in another region.
// Sites are left out, to spare their uplinks.
func (s *Service) mayBeNewAndRemote(ctx context.Context, id room.ID) bool {
	c := s.cfg.Cluster
	if c.AtSite() || s.cfg.Router.RoomCutOff(id) {
		return false
	}
	loc, err := s.cfg.Router.Find(ctx, id)
	if err != nil || loc.Exists || s.cfg.Replicas.Has(loc.Group) {
		return false
	}
	g, _ := c.State().Group(loc.Group)
	return g.Region != c.Region && !c.State().IsSite(g.Region)
}

// Observe remembers that a room is encrypted, for the checks that cannot wait or cannot reach it.
func (s *Service) Observe(id room.ID, page *wire.Page) {
	if page.Encrypted {
		s.encrypted.put(id, true)
	}
}

// observeEvent forgets that a conversation was plain when this node's replica has a commit in it.
func (s *Service) observeEvent(_ uint32, e room.Published) {
	if wire.EventKind(e.Data) == wire.Kind_KIND_COMMIT {
		s.forgetPlain(e.ID)
	}
}

func (s *Service) forgetPlain(id room.ID) {
	if encrypted, known := s.encrypted.get(id); known && !encrypted {
		s.encrypted.drop(id)
	}
}

// known reports whether a room is encrypted, as far as this node has last seen.
func (s *Service) known(id room.ID) (encrypted, known bool) {
	if encrypted, known = s.encrypted.get(id); known {
		return encrypted, true
	}
	if group := s.cfg.Router.LikelyGroup(id); s.cfg.Replicas.Has(group) {
		_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { // after an error it is not known
			state, here := room.Load(r, id)
			encrypted, known = state.Encrypted, here && isDecided(r, id, &state)
		})
	}
	if known {
		s.encrypted.put(id, encrypted)
	}
	return encrypted, known
}

// isPlain reports whether a room is certainly plain, without asking another node. A direct room can be
// converted, so what this node has last seen counts only while it receives the room's events.
func (s *Service) isPlain(id room.ID) bool {
	encrypted, known := s.known(id)
	switch {
	case encrypted || !known:
		return false
	case !isDirect(id):
		return true
	case s.cfg.Router.RoomCutOff(id):
		s.watches.stop(id) // or the send could overtake the event when the link returns
		return false
	}
	var state room.State
	var here bool
	if group := s.cfg.Router.LikelyGroup(id); s.cfg.Replicas.Has(group) {
		_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { state, here = room.Load(r, id) })
	}
	return !state.Encrypted && (here || s.watches.use(id))
}

func isDirect(id room.ID) bool { return len(room.Parties(id.Room)) == 2 }

// mayStore reports whether a command may wait on this node's disk. An unknown room that is cut off
// counts as plain, or no send to it could wait.
func (s *Service) mayStore(c room.Command) bool {
	if !s.inUse(c.ID.App) {
		return true
	}
	id, what := s.plainUse(&c)
	if what == "" {
		return true
	}
	if encrypted, _ := s.known(id); encrypted {
		return false
	}
	return s.isPlain(id) && !schedulesDirect(&c, id) || s.cfg.Router.RoomCutOff(id)
}

// CheckLive is relay.SessionConfig.CheckLive.
func (s *Service) CheckLive(id room.ID) error {
	if !s.inUse(id.App) {
		return nil
	}
	if encrypted, _ := s.known(id); encrypted {
		return cluster.RoomEncrypted(id, "ephemeral messages")
	}
	return nil
}
