// Package announce is the room's side of push notifications, from feature level 4.
//
// A consumer on the room's leader sums up new events in a notice, and hands that to the leaders of
// the members' inboxes, which keep it in memory. It repeats the notice for the members who are not
// finished, and its cursor stays before their alerts. So a new leader on either side loses none.
// The answers say who has no device, and later notices of all rooms leave those members out (devices.go).
//
// Its tests run on clusters, in test/mesh/push/push_large_test.go.
package announce

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/pressure"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

const (
	// consumerName is stored in backlog records and must never change.
	consumerName = "alerts"
	// maxRooms limits the rooms in a node's memory, and maxConcurrentRooms those in a round.
	maxRooms, maxConcurrentRooms = 128 << 10, 4096
	// A room pauses between two rounds for roundPause, and smallMemberPause for each member, up to
	// slowRoundPause. It adds memberPause for each member without a limit.
	roundPause, slowRoundPause    = 100 * time.Millisecond, time.Second
	smallMemberPause, memberPause = 4 * time.Millisecond, 20 * time.Microsecond
	// confirmInterval is how often a notice is repeated for unfinished members. If a group has not
	// answered, the pause grows from slowRoundPause to maxRetryDelay.
	confirmInterval, maxRetryDelay = 5 * time.Second, 15 * time.Second
	// pageSize limits the members that are handed over at once.
	pageSize = 10_000
	// BulkMembers is the size above which a room's alerts yield to those of other rooms.
	BulkMembers = 1000
)

// Config configures the consumer.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Consumers *consumers.Set
	Lists     *conversations.Service
	Tasks     *tasks.Group
	Pressure  *pressure.Monitor

	// Enabled reports whether an app may have push.
	Enabled func(directory.App) bool
	// ShowsText reports whether an app's notifications may have the text of messages.
	ShowsText func(app string) bool
	// NearName is profile.Service.NearName.
	NearName func(ctx context.Context, app, user string) (name string, known bool)
}

type announcer struct {
	cfg        Config
	queues     tasks.Batches[destination, *request]
	audiences  audiences
	deviceless deviceless
	ticks      ticks
}

// progress is what a room's leader remembers between rounds.
type progress struct {
	notice   peerop.Notice
	behind   map[string]uint64 // the unfinished members, as in peerop.Handover
	skipped  []skipped
	repeatAt time.Time
	failures int // consecutive rounds that have missed a group
}

// Register adds the consumer.
func Register(cfg Config) {
	a := &announcer{cfg: cfg}
	a.queues.Go, a.queues.Run = cfg.Tasks.Go, a.sendAll
	cfg.Replicas.Observe(replica.Observer{Event: a.audiences.committed, Moved: a.audiences.drop, Reset: func(uint32) { a.audiences.reset() }})
	cfg.Cluster.OnAppEnded(func(app string) {
		a.audiences.reset()
		a.deviceless.endApp(app)
	})
	query.Handle(cfg.Registry, peerop.DevicesGained, a.deviceless.announced)
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: a.wants, Visit: a.visit, Timeout: consumers.NoTimeout, MaxConcurrent: maxConcurrentRooms, MaxRooms: maxRooms,
		GroupCheckpoints: true, Urgent: concernsCall,
	})
}

func (a *announcer) wants(app directory.App, c *room.Command) bool {
	matters := c.Kind <= room.Action && mayRing(c.Detail) || c.Kind == room.Recall || c.Kind == room.Expire || c.Detail != nil && c.Detail.Stream.IsEnd() ||
		c.Detail.CallState(c.Kind) == room.CallMissed || respondsToCall(c.Kind, c.Detail)
	return matters && a.cfg.Lists.Enabled() && !room.NodesOnly(c.ID.Room) && a.cfg.Enabled(app)
}

// concernsCall reports whether an event starts or ends a ring.
func concernsCall(committed room.Published) bool {
	if room.Parties(committed.ID.Room) == nil {
		return false
	}
	e, err := replica.DecodeEvent(committed.Data)
	return err == nil && e.Detail.CallState(e.Kind) != ""
}

// visit hands new events to all members, or else repeats the notice if that is due.
func (a *announcer) visit(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	if *state == nil {
		*state = &progress{notice: peerop.Notice{Room: r.ID.Room, Head: r.After}}
	}
	p := (*state).(*progress)
	tasks.GrowStack()
	notice, text, err := a.extend(r, p.notice)
	if err != nil {
		return consumer.Result{}, err
	}
	var result consumer.Result
	last := lastEvent(notice)
	hasNews := last > p.notice.Head
	if last == 0 { // nothing is worth a notification any longer
		p.behind, p.skipped = nil, nil
	} else if hasNews {
		if err := a.announce(ctx, r.Key, notice, text, p); err != nil {
			return result, err
		}
		result.Pause, result.Punctual = a.pause(notice.Members), true
	}
	p.notice = notice
	if err := a.settleSkipped(ctx, r.Key, p, hasNews); err != nil {
		return result, err
	}
	if len(p.behind) > 0 && !time.Now().Before(p.repeatAt) {
		next := a.newRound(r.Key, notice, p)
		next.repeat = true
		next.handOver(ctx, slices.Collect(maps.Keys(p.behind)))
		p.record(next)
	}
	result.Delivered = notice.Head
	for _, finished := range p.behind {
		result.Delivered, result.RetryAt = min(result.Delivered, finished), p.repeatAt
	}
	if len(p.skipped) > 0 {
		if result.Delivered = min(result.Delivered, p.skipped[0].after); result.RetryAt.IsZero() {
			result.RetryAt = a.ticks.next()
		}
	}
	return result, nil
}

// pause returns the time until a room's next round. Those who have just got a notice would rest anyway,
// so it delays only the last author. In a small room that user is the most likely to get an answer, and
// a round is cheap.
func (a *announcer) pause(members uint32) time.Duration {
	n := time.Duration(members)
	underPressure := a.cfg.Pressure.Stretch(slowRoundPause/2) - slowRoundPause/2
	return min(slowRoundPause, roundPause+n*smallMemberPause) + n*memberPause + underPressure
}

// announce is the round for new events.
func (a *announcer) announce(ctx context.Context, key consumer.Key, notice peerop.Notice, t *text, p *progress) error {
	next, start := a.newRound(key, notice, p), time.Now()
	if t != nil && a.cfg.ShowsText(key.ID.App) {
		next.text = t
	}
	handed, err := next.toAudience(ctx)
	if err == nil {
		p.record(next)
		p.noteHanded(handed)
		p.noteSkipped(skipped{handed, p.notice.Head, start})
	}
	return err
}

func (p *progress) record(r *round) {
	p.behind = r.behind
	if len(r.failed) > 0 {
		p.failures++
		p.repeatAt = time.Now().Add(consumer.RetryDelay(slowRoundPause, maxRetryDelay, p.failures))
		return
	}
	p.failures = 0
	if len(p.behind) > 0 {
		p.repeatAt = r.ticks.next()
	}
}

// Rooms repeat their notices at the same moments, so that they share calls. After each tickRooms rooms,
// the moment moves by tickStep, which keeps a busy node's work smooth.
const tickRooms, tickStep = 256, 500 * time.Millisecond

// ticks hands out those moments, which are confirmInterval apart.
type ticks struct {
	mu    sync.Mutex
	at    time.Time
	rooms int
}

func (t *ticks) next() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Until(t.at) < slowRoundPause {
		t.at, t.rooms = time.Now().Add(confirmInterval), 0
	}
	t.rooms++
	return t.at.Add(time.Duration(t.rooms/tickRooms) * tickStep % confirmInterval)
}
