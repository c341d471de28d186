package function

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxUnsent is the number of waiting messages at which a function stops running in a room.
	maxUnsent = 64
	// sendTimeout and sendAttempts limit one try to send a message.
	sendTimeout, sendAttempts = 5 * time.Second, 3
	// unreachablePause is how long messages to another room wait after a failure, so that the
	// function's own room is not slowed down.
	unreachablePause = 10 * time.Second
	// flushDelay is the head start of a room's leader, if another node leads its companion.
	flushDelay = 2 * time.Second
)

// delivery is what this node knows of a message in an outbox.
type delivery uint8

const (
	inherited delivery = iota // another node, or an earlier lane, may have sent it
	unsent
	finished // sent, or refused for good
)

// flush sends the outbox, in order for each room. It fails if some message must be tried again.
func (l *lane) flush(ctx context.Context) (err error) {
	outbox := l.state.Outbox
	maps.DeleteFunc(l.delivery, func(id string, _ delivery) bool {
		return !slices.ContainsFunc(outbox, func(m journal.Message) bool { return m.ID == id })
	})
	maps.DeleteFunc(l.unreachable, func(_ string, until time.Time) bool { return time.Now().After(until) })
	var ownRoomFailed, mustRecord bool
	for _, m := range outbox {
		known, own := l.delivery[m.ID], m.Room == l.room.id.Room
		if known == finished {
			continue
		}
		if _, paused := l.unreachable[m.Room]; paused || own && ownRoomFailed {
			err = cmp.Or(err, error(wire.Errorf(wire.CodeUnavailable, "room %q does not take the function's messages now", m.Room)))
			continue
		}
		switch failure := l.send(ctx, m, known == inherited); {
		case failure == nil:
			l.delivery[m.ID], mustRecord = finished, mustRecord || known == inherited
		case !isTemporary(failure):
			l.delivery[m.ID], mustRecord = finished, true // or a later leader might get it through
			l.s.stats.refused.Add(1)
			l.s.logs.Add(l.room.id.App, logEntry(l.s, l.name(), 0, "send", l.room.id.Room, "error", fmt.Sprintf("room %q refused a message: %v", m.Room, failure)))
		case own:
			err, ownRoomFailed = failure, true
		default:
			err, l.unreachable[m.Room] = failure, time.Now().Add(unreachablePause)
		}
	}
	if mustRecord {
		err = cmp.Or(l.write(ctx), err)
	}
	return err
}

func isTemporary(err error) bool {
	e := wire.AsError(err)
	return e.Retryable || e.Unknown() || e.Code == wire.CodeKeyMissing
}

// makeRoom returns an error if too many messages wait for the function to run again.
func (l *lane) makeRoom(ctx context.Context) error {
	err := l.flush(ctx)
	waiting := 0
	for _, m := range l.state.Outbox {
		if l.delivery[m.ID] != finished {
			waiting++
		}
	}
	if waiting < maxUnsent {
		return nil
	}
	return wire.Errorf(wire.CodeOverloaded, "function %q has %d messages that cannot be sent yet: %v", l.name(), waiting, err).After(time.Second)
}

// name returns the name of the lane's function.
func (l *lane) name() string { return l.key[:strings.LastIndexByte(l.key, '@')] }

// commandOf returns the command that sends a message. It has the rank of an owner, since a
// function is no member of a room.
func commandOf(app, author string, m journal.Message) room.Command {
	c := room.Command{ID: room.ID{App: app, Room: m.Room}, User: author, ClientMsgID: m.ID, Kind: room.Message, Type: m.Type, Content: m.Content, Rank: room.Owner}
	if m.ReplyTo != 0 || m.Thread != 0 || len(m.Mentions) > 0 || m.Silent || m.Subject != "" || m.TTL != 0 {
		c.Detail = &room.Detail{ReplyTo: m.ReplyTo, Thread: m.Thread, Mentions: m.Mentions, Silent: m.Silent, Subject: m.Subject, TTL: m.TTL}
	}
	return c
}

// send sends one message. If it may have been sent before, the room is asked first, so that the
// app's checks and quotas do not see it twice.
func (l *lane) send(ctx context.Context, m journal.Message, maybeSent bool) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	cfg, c := &l.s.cfg, commandOf(l.room.id.App, deploy.AuthorPrefix+l.name(), m)
	if name, _, _ := strings.Cut(strings.TrimPrefix(l.room.id.Room, "~"), "/"); name != "" {
		// A limited site can write the outboxes of its rooms.
		if site, _ := cfg.Cluster.State().Site(name); site.Limited && site.Names(l.room.id.Room) && !site.Names(m.Room) {
			return wire.Errorf(wire.CodeForbidden, "a function in a room of the limited site %q can send only to %s", name, site.Pattern())
		}
	}
	if cfg.Cluster.Reserved(c.ID) { // only the app's backend creates such a room
		c.Access = room.Members
	}
	if maybeSent {
		probe := room.Command{ID: c.ID, User: c.User, ClientMsgID: c.ClientMsgID, Kind: room.Message, Options: room.RetryOnly}
		if _, err := cfg.Router.SendWait(ctx, probe); wire.Code(err) != wire.CodeNotFound {
			return err
		}
	}
	settle, err := cfg.Usage.AdmitMessage(c.ID, c.User)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		_, err = router.Await(ctx, func(done router.Done) { cfg.Router.Submit(c, cfg.Router.Generation(), done) })
		if err == nil || !wire.AsError(err).Retryable || attempt == sendAttempts || ctx.Err() != nil {
			break
		}
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
	if settle(err); wire.Code(err) == wire.CodeConflict { // another run on the same trigger sent it
		return nil
	}
	return err
}

// handleCompanion sends the messages that the writer of a record has not sent. A record with
// messages is marked for the consumer, so this happens even if nothing else does in the room.
func (s *Service) handleCompanion(ctx context.Context, b consumers.Batch, parent room.ID) (uint64, error) {
	last := b.Events[len(b.Events)-1]
	if _, leads := s.cfg.Replicas.Led()[s.cfg.Router.LikelyGroup(parent)]; !leads {
		backoff.Sleep(ctx, min(flushDelay, time.UnixMilli(last.TS).Add(flushDelay).Sub(s.cfg.Cluster.Now())))
	}
	if err := s.eachOutbox(ctx, parent, func(l *lane) error { return l.flush(ctx) }); err != nil {
		return 0, err
	}
	return last.Seq, nil
}

// eachOutbox calls do with the lane of each function that has an outbox in a room.
func (s *Service) eachOutbox(ctx context.Context, id room.ID, do func(*lane) error) (failure error) {
	cached, _ := s.rooms.acquire(s.placer, id)
	defer s.rooms.release(cached)
	if err := cached.journal.Sync(ctx, journal.Lease{}, false); err != nil {
		return err
	}
	for key, state := range cached.journal.States() {
		if len(state.Outbox) == 0 {
			continue
		}
		l, err := s.openLane(ctx, ledRoom{id: id}, key, false)
		if err == nil {
			err = do(l)
			l.close()
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}
