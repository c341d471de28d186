package inbox

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A recovery or a restore can leave an inbox without a conversation, or with positions of an earlier
// epoch, and an ordinary message would not correct that. So after anything that may have been one, the
// leader compares each small room with its members' inboxes at the room's next event.

const (
	// repairInterval is the pause between two batches, and repairRetryDelay follows an unreachable inbox.
	repairInterval, repairRetryDelay = 200 * time.Millisecond, 5 * time.Second
	// maxRepairRooms limits the rooms that wait, and repairBatch those of one batch.
	maxRepairRooms, repairBatch = 64 << 10, 512
)

// repairs holds the rooms that wait for the comparison.
type repairs struct {
	since atomic.Int64 // the last time at which data may have been lost, in Unix milliseconds
	wake  chan struct{}

	recovered map[uint32]bool // see recoveredGroups
	askedFor  int64           // the value of since then

	mu    sync.Mutex
	rooms map[consumer.Key]repair
}

type repair struct {
	after     uint64 // the room's last event before the possible loss
	notBefore time.Time
}

func (f *Fanout) suspectLoss() { f.repairs.since.Store(f.cfg.Cluster.Now().UnixMilli()) }

// noteForRepair queues a room at its first event after a possible loss.
func (f *Fanout) noteForRepair(group uint32, e room.Published) {
	if e.PreviousTS != 0 && e.PreviousTS <= f.repairs.since.Load() && f.cfg.Lists.Enabled() && !room.NodesOnly(e.ID.Room) {
		f.repairs.add(consumer.Key{Group: group, ID: e.ID}, repair{after: e.Seq - 1})
	}
}

func (q *repairs) add(key consumer.Key, r repair) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, waits := q.rooms[key]; !waits && len(q.rooms) < maxRepairRooms {
		q.rooms[key] = r
	}
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take removes a batch of the due rooms in groups that this node leads, and forgets those in groups
// that another leads.
func (q *repairs) take(self string, leader func(uint32) string) (byApp map[string]map[consumer.Key]repair, waiting bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	byApp, now, n := map[string]map[consumer.Key]repair{}, time.Now(), 0
	for key, r := range q.rooms {
		if r.notBefore.After(now) {
			continue
		}
		if delete(q.rooms, key); cmp.Or(leader(key.Group), self) != self {
			continue
		}
		if byApp[key.ID.App] == nil {
			byApp[key.ID.App] = map[consumer.Key]repair{}
		}
		if byApp[key.ID.App][key], n = r, n+1; n == repairBatch {
			break
		}
	}
	return byApp, len(q.rooms) > 0
}

// runRepairs compares rooms with inboxes until ctx ends.
func (f *Fanout) runRepairs(ctx context.Context) {
	for ctx.Err() == nil {
		byApp, waiting := f.repairs.take(f.cfg.Cluster.Node, f.cfg.Replicas.Host().Leader)
		for app, rooms := range byApp {
			f.repair(ctx, app, rooms)
		}
		if backoff.Sleep(ctx, repairInterval); !waiting {
			select {
			case <-f.repairs.wake:
			case <-ctx.Done():
			}
		}
	}
}

// watchVoters suspects a loss when the voters of any group change, as they do in its recovery.
func (f *Fanout) watchVoters(ctx context.Context) {
	voters := map[uint32][]string{}
	for ctx.Err() == nil {
		changed := f.cfg.Cluster.Changed()
		for _, g := range f.cfg.Cluster.State().Groups() {
			if was, known := voters[g.ID]; known && !slices.Equal(was, g.Replicas().Voters) {
				f.suspectLoss()
			}
			voters[g.ID] = g.Replicas().Voters
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// recoveredGroups returns a function that reports whether a group may ever have lost data. It asks
// each group once after a suspected loss. Only runRepairs uses it.
func (f *Fanout) recoveredGroups(ctx context.Context, app string) func(group uint32) bool {
	q, silent := &f.repairs, map[uint32]bool{}
	if since := q.since.Load(); since != q.askedFor || q.recovered == nil {
		q.askedFor, q.recovered = since, map[uint32]bool{}
	}
	return func(group uint32) bool {
		if _, known := q.recovered[group]; !known && !silent[group] {
			// No room has this ID, so the page has the group's epoch.
			page, err := f.cfg.Router.ReadGroup(ctx, inboxOf(app, ""), group, &wire.History{Limit: router.HeadOnly, Linearizable: !f.cfg.Replicas.Has(group)}, 0)
			if silent[group] = err != nil; err == nil {
				q.recovered[group] = page.Epoch > 1
			}
		}
		return q.recovered[group] || silent[group]
	}
}

func (f *Fanout) repair(ctx context.Context, app string, rooms map[consumer.Key]repair) {
	var memberships []peerop.Membership
	epochs, recovered := map[string]uint64{}, f.recoveredGroups(ctx, app)
	anyRecovered := slices.ContainsFunc(f.cfg.Cluster.GroupsOf(app), func(group uint32) bool { return !f.cfg.Replicas.Has(group) || recovered(group) })
	byGroup := map[uint32][]room.ID{}
	for key := range rooms {
		byGroup[key.Group] = append(byGroup[key.Group], key.ID)
	}
	for group, ids := range byGroup {
		_ = f.cfg.Replicas.Read(group, func(r consensus.Reader) { // fails only if the replica has gone
			for _, id := range ids {
				if state, here := room.Load(r, id); here && !state.Deleted && (anyRecovered || state.Epoch != 1) {
					members, _ := membersAfter(r, id, "")
					memberships, epochs[id.Room] = append(memberships, members...), room.Epoch(r, id)
				}
			}
		})
	}
	memberships = slices.DeleteFunc(memberships, func(m peerop.Membership) bool {
		return epochs[m.Room] == 1 && !recovered(f.cfg.Router.LikelyGroup(inboxOf(app, m.User)))
	})
	wrong, unreached := map[string][]*conversations.Member{}, map[string]bool{}
	for _, m := range f.cfg.Lists.Members(ctx, conversations.MemberQuery{App: app}, memberships) {
		if !m.Reached() {
			unreached[m.Room] = true
		} else if !m.Listed || m.Epoch != epochs[m.Room] {
			wrong[m.Room] = append(wrong[m.Room], m)
		}
	}
	var updates []room.Command
	for key, r := range rooms {
		updates = append(updates, f.repairUpdates(key, r.after, wrong[key.ID.Room])...)
	}
	missed := f.send(ctx, updates)
	for key, r := range rooms {
		if unreached[key.ID.Room] || slices.ContainsFunc(wrong[key.ID.Room], func(m *conversations.Member) bool { return missed[m.User] }) {
			f.repairs.add(key, repair{r.after, time.Now().Add(repairRetryDelay)})
		}
	}
}

// repairUpdates returns the updates that end with the room's last event before the loss. An inbox
// moves a later read position back to there, unless the user may have read the new events already.
func (f *Fanout) repairUpdates(key consumer.Key, after uint64, members []*conversations.Member) (updates []room.Command) {
	if len(members) == 0 {
		return nil
	}
	how := f.telling()
	_ = f.cfg.Replicas.Read(key.Group, func(r consensus.Reader) { // as above
		how.After = after
		if backlog, ok := room.OwedOf(r, room.Inboxes, key.ID); ok { // it must not displace an update on its way
			how.After = min(after, backlog.After)
		}
		state, _ := room.Load(r, key.ID)
		for _, m := range members {
			if how.Upto, how.Late = after, map[string]uint64{m.User: 0}; m.Read <= state.Head {
				how.Upto = max(after, m.Read)
			}
			more, _, _ := room.Tell(r, f.cfg.Keys.Decrypter(key.ID).Decode, key.ID, how)
			updates = append(updates, more...)
		}
	})
	f.Annotate(key.ID.App, key.Group, updates)
	return updates
}
