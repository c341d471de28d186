package bot

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/streams"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// minRetryDelay and maxRetryDelay bound the pause before a job is tried again.
	minRetryDelay, maxRetryDelay = 500 * time.Millisecond, 30 * time.Second
	// ignoreAfter is the age at which a trigger gets no answer at all.
	ignoreAfter = 24 * time.Hour
)

// job is one bot's work for one event: an answer, or accepting an invitation.
type job struct {
	roomRef
	bot     string
	seq     uint64 // of the event; for a streamed trigger, that of its end
	ts      int64
	user    string // the event's sender
	trigger uint64 // the seq of the message to answer; 0 for an invitation
	started bool   // belongs to the dispatcher

	stopped context.Context // done after /stop
	stop    context.CancelFunc

	mu        sync.Mutex
	decisions []decision
	decided   chan struct{}
	asking    uint64 // the seq of the answer while it waits for an approval
}

// run repeats a job until it is finished, and returns false if ctx ends first.
func (s *Service) run(ctx context.Context, j *job) bool {
	for failures := 1; ctx.Err() == nil; failures++ {
		err := s.attempt(ctx, j)
		if err == nil {
			return true
		}
		s.cfg.Log.Debug("a bot's answer was interrupted", "app", j.id.App, "room", j.id.Room, "bot", j.bot, "seq", j.seq, "err", err)
		backoff.Sleep(ctx, consumer.RetryDelay(minRetryDelay, maxRetryDelay, failures))
	}
	return false
}

// attempt returns nil if the job is finished: its answer has ended, or none is due.
func (s *Service) attempt(ctx context.Context, j *job) error {
	bots, err := s.currentBots(ctx, j.id.App)
	bot := findBot(bots, j.bot)
	if err != nil || bot == nil || s.age(j.ts) > ignoreAfter {
		return err
	}
	if s.cfg.IsExternal(j.id.App, j.user) { // a bot's instructions, knowledge and tools are the whole team's
		return nil
	}
	if j.trigger == 0 {
		return s.join(ctx, j)
	}
	var trigger room.Event
	var reader string
	var due bool
	err = j.read(func(v view) {
		trigger = v.message(j.trigger, j.user)
		reader = v.state.ChainReader(v.store, v.decode, j.id, trigger)
		due = trigger.Seq != 0 && room.MayConverse(v.store, j.id, j.bot, v.now) && v.hops(trigger, bots) < bot.MaxHops
	})
	if err != nil || !due {
		return err
	}
	open := opening(j, &trigger, bots)
	w, err := s.cfg.Streams.Open(ctx, open)
	if errors.Is(err, streams.ErrEnded) {
		return nil
	}
	if err != nil {
		return s.unlessRefused(ctx, j, err)
	}
	defer w.Close()
	a := &answer{s: s, job: j, bot: bot, bots: bots, trigger: trigger, asker: open.Detail.Subject, reader: reader, w: w}
	return a.run(ctx)
}

// opening returns the command that opens an answer. It must be the same in every attempt.
func opening(j *job, trigger *room.Event, bots []admin.Bot) room.Command {
	asked := detailOf(trigger)
	// Erasing a user takes the messages whose subject they are, through a whole chain of bots.
	subject := trigger.User
	if asked.Subject != "" && (findBot(bots, trigger.User) != nil || asked.Stream != nil) {
		subject = asked.Subject
	}
	return room.Command{
		ID: j.id, User: j.bot, ClientMsgID: fmt.Sprint("answer-", trigger.Seq), Kind: room.Message, Access: room.Members, Rank: room.Owner,
		Detail: &room.Detail{ReplyTo: trigger.Seq, Thread: asked.Thread, TTL: asked.TTL, Subject: subject},
	}
}

// join accepts an invitation.
func (s *Service) join(ctx context.Context, j *job) error {
	c := room.Command{ID: j.id, User: j.bot, ClientMsgID: fmt.Sprint("join-", j.seq), Kind: room.Join, Access: room.Members}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	_, err := router.Await(ctx, func(done router.Done) { s.cfg.Router.Publish(c, s.cfg.Router.Generation(), done) })
	if err == nil || wire.Code(err) == wire.CodeAlreadyMember {
		return nil
	}
	return s.unlessRefused(ctx, j, err)
}

// unlessRefused returns the error of a bot's command, or nil if trying again cannot help.
func (s *Service) unlessRefused(ctx context.Context, j *job, err error) error {
	if e, ok := errors.AsType[*wire.Error](err); !ok || e.Retryable || ctx.Err() != nil {
		return err
	}
	// A room that has just left this group is not found either.
	if err := j.read(func(view) {}); err != nil {
		return err
	}
	s.warn("a room refused a bot's message", j, err.Error())
	return nil
}
