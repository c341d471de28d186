// Package announce is the room's side of push notifications, from feature level 4.
//
// A consumer on the room's leader sums up new events in a notice, and hands that to the leaders of
// the members' inboxes, which keep it in memory. It repeats the notice for the members who are not
// finished, and its cursor stays before their alerts. So a new leader on either side loses none.
// The answers say who has a device, and later notices go only to those members.
//
// Its tests run on clusters, in test/mesh/push/push_large_test.go.
package announce

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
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
	// A room pauses between two rounds for roundPause, and memberPause for each member.
	roundPause, memberPause = time.Second, 20 * time.Microsecond
	// confirmInterval is how often a notice is repeated for unfinished members. If a group has not
	// answered, the pause grows from roundPause to maxRetryDelay.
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

	// Enabled reports whether an app may have push.
	Enabled func(directory.App) bool
}

type announcer struct {
	cfg       Config
	queues    tasks.Batches[destination, *request]
	audiences audiences
}

// progress is what a room's leader remembers between rounds.
type progress struct {
	notice   peerop.Notice
	behind   map[string]uint64 // the unfinished members, as in peerop.Handover
	repeatAt time.Time
	failures int // consecutive rounds that have missed a group
}

// Register adds the consumer.
func Register(cfg Config) {
	a := &announcer{cfg: cfg}
	a.queues.Go, a.queues.Run = cfg.Tasks.Go, a.sendAll
	cfg.Replicas.Observe(replica.Observer{Event: a.audiences.committed, Moved: a.audiences.drop, Reset: func(uint32) { a.audiences.reset() }})
	cfg.Cluster.OnAppEnded(func(string) { a.audiences.reset() })
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: a.wants, Visit: a.visit, Timeout: consumers.NoTimeout, MaxConcurrent: maxConcurrentRooms, MaxRooms: maxRooms,
		GroupCheckpoints: true,
	})
}

func (a *announcer) wants(app directory.App, c *room.Command) bool {
	matters := c.Kind <= room.Action && mayRing(c.Detail) || c.Kind == room.Recall || c.Kind == room.Expire || c.Detail != nil && c.Detail.Stream.IsEnd() ||
		c.Detail.CallState(c.Kind) == room.CallMissed || respondsToCall(c.Kind, c.Detail)
	return matters && a.cfg.Lists.Enabled() && !room.NodesOnly(c.ID.Room) && a.cfg.Enabled(app)
}

// visit hands new events to all members, or else repeats the notice if that is due.
func (a *announcer) visit(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	if *state == nil {
		*state = &progress{notice: peerop.Notice{Room: r.ID.Room, Head: r.After}}
	}
	p := (*state).(*progress)
	notice, err := a.extend(r, p.notice)
	if err != nil {
		return consumer.Result{}, err
	}
	var result consumer.Result
	next := &round{announcer: a, key: r.Key, notice: notice, previous: p, behind: map[string]uint64{}, failed: map[uint32]error{}, versions: map[uint32]uint64{}}
	switch last := lastEvent(notice); {
	case last == 0: // nothing is worth a notification any longer
		p.behind = nil
	case last > p.notice.Head:
		if err := next.toAudience(ctx); err != nil {
			return result, err
		}
		p.record(next)
		result.Pause = roundPause + time.Duration(notice.Members)*memberPause
	case len(p.behind) > 0 && !time.Now().Before(p.repeatAt):
		next.handOver(ctx, slices.Collect(maps.Keys(p.behind)))
		p.record(next)
	}
	p.notice, result.Delivered = notice, notice.Head
	for _, finished := range p.behind {
		result.Delivered, result.RetryAt = min(result.Delivered, finished), p.repeatAt
	}
	return result, nil
}

func (p *progress) record(r *round) {
	p.behind, p.repeatAt = r.behind, time.Now().Add(confirmInterval)
	if p.failures++; len(r.failed) == 0 {
		p.failures = 0
	} else {
		p.repeatAt = time.Now().Add(consumer.RetryDelay(roundPause, maxRetryDelay, p.failures))
	}
}
