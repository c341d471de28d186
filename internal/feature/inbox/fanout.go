package inbox

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// fanoutInterval is how often a room updates inboxes: the first message after a pause goes out
	// at once, and those that follow go out together.
	fanoutInterval = time.Second
	// inboxesPerSecond is how many inboxes a busy room updates on average. A room with more members
	// pauses longer, or its inboxes would cost more than its messages.
	inboxesPerSecond = 30
	// From feature level 4, maxDerivedPause limits that pause, and pagePause follows a page of members.
	maxDerivedPause, pagePause = 3 * time.Second, 100 * time.Millisecond
	// minDerivedPause replaces fanoutInterval where ordinary messages cause no updates. The others bring
	// mentions, replies and new rooms, whose first push waits for them.
	minDerivedPause = 150 * time.Millisecond
	// maxConcurrentFanouts limits the rooms that a node fans out at once, and maxFanoutRooms those
	// whose progress it holds in memory. Other rooms wait.
	maxConcurrentFanouts, maxFanoutRooms = 1024, 32 << 10
	// fanoutTimeout limits the wait for inboxes. One that is not reached by then is retried
	// separately, so that it delays no other.
	fanoutTimeout = 3 * time.Second
	// maxFanoutRetryDelay is the longest pause between those retries.
	maxFanoutRetryDelay = time.Minute
)

// FanoutConfig configures a Fanout.
type FanoutConfig struct {
	// MaySeeRoom is access.Service.MaySeeRoom.
	MaySeeRoom func(app, user, room string) bool

	Cluster  *cluster.Cluster
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Log      *slog.Logger

	// Push consumes the inbox updates of the apps that have enabled it.
	Push  *push.Service
	Lists *conversations.Service
}

// Fanout delivers room updates to the inboxes of members. It runs on the leader of the room's
// group. Checkpoints are infrequent because an update may be delivered twice.
type Fanout struct {
	cfg     FanoutConfig
	runner  *consumer.Runner[fanoutProgress]
	repairs repairs
}

// NewFanout returns a Fanout and registers its commit observer.
func NewFanout(cfg FanoutConfig) *Fanout {
	f := &Fanout{cfg: cfg, repairs: repairs{wake: make(chan struct{}, 1), rooms: map[consumer.Key]repair{}}}
	f.suspectLoss()
	cfg.Router.AlertWhen(f.hasOfflineHook)
	f.runner = consumer.NewRunner(consumer.RunnerConfig[fanoutProgress]{
		Limits: consumer.Limits{
			PollInterval: 250 * time.Millisecond, RescanInterval: 10 * time.Second, CheckpointInterval: 10 * time.Second,
			MaxQueued: maxFanoutRooms, MaxRooms: maxFanoutRooms,
		},
		MaxConcurrent: maxConcurrentFanouts,
		Store:         consumers.Store{Replicas: cfg.Replicas, Router: cfg.Router, Log: cfg.Log, Listener: room.Inboxes},
		Handle:        f.handle,
	})
	cfg.Replicas.Observe(replica.Observer{
		Event: func(group uint32, e room.Published) {
			if e.Told {
				f.runner.Notify(group, e.ID, e.Seq)
			}
			f.noteForRepair(group, e)
		},
		Moved: func(group uint32, id room.ID) {
			f.runner.Reset(group, id)
			f.suspectLoss() // a restored room arrives like a moved one
		},
		Reset: func(uint32) { f.suspectLoss() },
	})
	cfg.Cluster.OnAppEnded(f.runner.EndApp)
	return f
}

// Run delivers updates until ctx ends.
func (f *Fanout) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { f.runRepairs(ctx) })
	running.Go(func() { f.watchVoters(ctx) })
	var terms map[uint32]uint64
	f.runner.Run(ctx, func() map[uint32]uint64 {
		led := f.cfg.Replicas.LedAt(directory.LevelChat)
		if !maps.Equal(led, terms) { // a former leader may have left repairs unfinished
			terms = maps.Clone(led)
			f.suspectLoss()
		}
		return led
	})
	return nil
}

// Delivered reports whether all inboxes have received an event of a room in a group that this node
// leads.
func (f *Fanout) Delivered(group uint32, id room.ID, seq uint64) bool {
	var record room.Owed
	backlog := true
	_ = f.cfg.Replicas.Read(group, func(r consensus.Reader) { record, backlog = room.OwedOf(r, room.Inboxes, id) })
	return !backlog || record.After >= seq || f.runner.Delivered(group, id) >= seq
}

// handle sends one round of a room's updates.
func (f *Fanout) handle(ctx context.Context, events consumer.Range, p *fanoutProgress) (consumer.Result, error) {
	p.skipTo(events.After)
	var round fanoutRound
	decode := f.cfg.Keys.Decrypter(events.ID).Decode
	how := f.telling()
	storesAlerts := how.Derived && f.hasOfflineHook(events.ID.App)
	if storesAlerts {
		if err := f.addAudience(ctx, events.Key, p, &how); err != nil {
			return consumer.Result{}, err
		}
	}
	err := f.cfg.Replicas.Read(events.Group, func(r consensus.Reader) {
		if state, ok := room.Load(r, events.ID); ok {
			round = p.nextRound(r, decode, events.ID, state.Head, how)
		}
	})
	if err != nil {
		return consumer.Result{}, err
	}
	round.prompt = how.Derived && !storesAlerts
	updates := slices.Concat(round.updates, round.retries)
	f.Annotate(events.ID.App, events.Group, updates)
	return p.finishRound(round, f.send(ctx, updates)), nil
}

// telling returns the rules for updates at the cluster's feature level.
func (f *Fanout) telling() room.Telling {
	level := f.cfg.Cluster.State().Level()
	return room.Telling{
		ReplyAuthors: f.cfg.Cluster.Supports(directory.LevelRelease05),
		Old:          f.cfg.Cluster.Now().Add(-hook.OfflineFor).UnixMilli(), Extended: level >= directory.LevelConsumers,
		KeepEarlier: level >= directory.LevelLifecycle, Invitations: level >= directory.LevelLifecycle, Derived: level >= directory.LevelDerivedLists,
	}
}

// Annotate applies what the room itself does not know: whether webhooks and consumers must receive
// the updates, and whether residency rules keep the room's text out of the regions of inboxes.
func (f *Fanout) Annotate(app string, roomGroup uint32, updates []room.Command) {
	alerts := f.hasOfflineHook(app)
	mayQuote := f.cfg.Cluster.MayStore(roomGroup, residency.Anywhere())
	named := f.cfg.Push.Consumers(app) // silent updates too: they may withdraw an alert
	for i, c := range updates {
		updates[i].Owed, updates[i].Consumers = alerts && !c.Detail.Silent, named
		if conv := c.Detail.Conversation; conv != nil && !mayQuote {
			conv.Last.Text, conv.Last.Preview, conv.Title, conv.Picture = "", "", "", ""
		}
		// It is not dropped, because this node may only be late to learn that the user was given the room.
		if conv := c.Detail.Conversation; conv != nil && !f.cfg.MaySeeRoom(app, c.User, conv.Room) {
			conv.Last, conv.Title, conv.Picture = room.Glimpse{}, "", ""
			conv.Mentions, conv.Alerts, conv.Senders, updates[i].Owed = nil, nil, nil, false
		}
	}
}

// send sends updates to inboxes and returns the users whose inbox it did not reach.
func (f *Fanout) send(ctx context.Context, updates []room.Command) (missed map[string]bool) {
	ctx, cancel := context.WithTimeout(ctx, fanoutTimeout)
	defer cancel()
	missed = map[string]bool{}
	waiting := map[string]int{} // a user can have several updates
	reached := make(chan string, len(updates))
	generation := f.cfg.Router.Generation()
	for _, c := range updates {
		missed[c.User] = true
		waiting[c.User]++
		f.cfg.Router.Send(c, generation, func(_ *wire.Ack, err error) {
			if err == nil || !wire.AsError(err).Retryable {
				reached <- c.User
			} else {
				reached <- ""
			}
		})
	}
	for range updates {
		select {
		case user := <-reached:
			if waiting[user]--; waiting[user] == 0 {
				delete(missed, user)
			}
		case <-ctx.Done():
			return missed
		}
	}
	return missed
}
