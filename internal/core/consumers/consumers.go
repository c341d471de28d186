package consumers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
)

// Limits of one named consumer on one node.
const (
	// maxBatchEvents and maxBatchBytes limit one Batch.
	maxBatchEvents, maxBatchBytes = 64, 256 << 10
	// maxConcurrentBatches and handleTimeout are the defaults of Consumer.MaxConcurrent and Timeout.
	maxConcurrentBatches, handleTimeout = 64, 30 * time.Second
	// maxConsumerRooms is the default of Consumer.MaxRooms.
	maxConsumerRooms = 8192
)

// NoTimeout, as Consumer.Timeout, lets Handle run for as long as the node leads the room.
const NoTimeout time.Duration = -1

// restorePollInterval is how often a room with a backlog checks whether its app's restore has ended.
const restorePollInterval = 3 * time.Second

var errNoProgress = errors.New("the handler returned neither progress nor an error")

// Consumer receives the events of rooms, in order and at least once, on the leader of each room's
// group. Events are marked for it only from directory.LevelConsumers on.
type Consumer struct {
	// Name consists of lower-case letters, digits and hyphens. It is part of stored records and must
	// never change.
	Name string
	// Wants reports whether the consumer must receive the event of a command. It is called for
	// every command of Router.Publish and Router.ProposeNotify except imported history, so it must
	// be fast. It must not change the command.
	Wants func(app directory.App, c *room.Command) bool
	// Urgent, if not nil, reports whether a wanted event ends the pause of its room; see consumer.Result.
	// It runs on the Raft apply path.
	Urgent func(room.Published) bool
	// Handle processes a batch and returns the seq of the last event that it has finished, or 0 for
	// none. It is called again for the rest, with exponential backoff after an error. Calls for one
	// room do not overlap on a node. ctx ends when the node loses the leadership or the room moves.
	Handle func(ctx context.Context, b Batch) (seq uint64, err error)
	// Visit replaces Handle for a consumer that reads the room's present state in place of its
	// events, or that must wait. To wait, it returns a RetryAt, and so holds none of the
	// MaxConcurrent slots meanwhile. Its state is nil at first, and is lost with the leadership.
	Visit consumer.Handler[any]
	// Timeout limits one call of Handle or Visit, and MaxConcurrent the calls that run at once on a
	// node. Zero selects the defaults, 30 s and 64.
	Timeout       time.Duration
	MaxConcurrent int
	// MaxPerApp, if not zero, limits the calls for one app that run at once on a node.
	MaxPerApp int
	// MaxRooms limits the rooms in memory; a scan finds the others. Zero selects 8,192.
	MaxRooms int
	// WaitsForRestore keeps the events of an app in their backlogs until its restore has ended.
	WaitsForRestore bool
	// RunsInRehearsal is for a consumer that only keeps the cluster's own data in order. The others keep
	// their backlogs during a rehearsal; see directory.State.Rehearsal.
	RunsInRehearsal bool
	// GroupCheckpoints saves the cursors of all of a group's rooms together. It suits a consumer that
	// wants most events.
	GroupCheckpoints bool
}

// Batch is one or more decrypted events of a room, in order. A backlog is a range of the room's
// events, so a batch can include events that the consumer did not want.
type Batch struct {
	ID     room.ID
	Group  uint32
	Epoch  uint64
	Events []room.Event
	// Tail serves a Handle that runs for long and must see the events after the batch.
	Tail *Tail
}

// Config configures a Set.
type Config struct {
	Cluster  *cluster.Cluster
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Log      *slog.Logger
}

// Set runs the named consumers of a node.
type Set struct {
	cfg Config
	// These are written before the node runs, and read without a lock afterwards.
	all     []*named
	pausers []Pauser
}

type named struct {
	Consumer
	runner runner
}

// runner is a [consumer.Runner]. The interface keeps the users of a Set from compiling that
// generic type again.
type runner interface {
	Run(ctx context.Context, led func() map[uint32]uint64)
	Notify(group uint32, id room.ID, seq uint64)
	Hurry(key consumer.Key, seq uint64)
	Reset(group uint32, id room.ID)
	EndApp(app string)
	Wake(key consumer.Key) <-chan struct{}
	Advance(key consumer.Key, delivered uint64)
	Delivered(group uint32, id room.ID) uint64
	Pause(key consumer.Key) (resume func())
	Running(key consumer.Key) bool
}

// New returns an empty Set.
func New(cfg Config) *Set { return &Set{cfg: cfg} }

// Add registers a consumer. It must be called before the node runs. It panics if the name is
// invalid or taken, or if the set already has room.MaxConsumers consumers.
func (s *Set) Add(c Consumer) {
	if err := s.checkName(c.Name); err != nil {
		panic(fmt.Sprintf("consumers: cannot add %q: %v", c.Name, err))
	}
	if len(s.all) == 0 {
		s.cfg.Router.MarkWith(s.Mark)
		s.cfg.Replicas.Observe(replica.Observer{Event: s.committed, Moved: s.moved})
	}
	n, maxRooms := &named{Consumer: c}, cmp.Or(c.MaxRooms, maxConsumerRooms)
	s.all = append(s.all, n)
	n.runner = consumer.NewRunner(consumer.RunnerConfig[any]{
		Limits: consumer.Limits{
			PollInterval: 500 * time.Millisecond, RescanInterval: time.Minute, CheckpointInterval: 10 * time.Second,
			MaxQueued: maxRooms, MaxRooms: maxRooms, AlignCheckpoints: c.GroupCheckpoints,
		},
		MaxConcurrent: cmp.Or(c.MaxConcurrent, maxConcurrentBatches), MaxPerApp: c.MaxPerApp, CancelDropped: true,
		Store: s.storeOf(c),
		Handle: func(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
			result, err := s.deliver(ctx, n, r, state)
			if err != nil {
				s.cfg.Log.Debug("a consumer failed", "consumer", c.Name, "app", r.ID.App, "room", r.ID.Room, "err", err)
			}
			return result, err
		},
	})
	s.cfg.Cluster.OnAppEnded(n.runner.EndApp)
}

func (s *Set) storeOf(c Consumer) consumer.Store {
	store := Store{Replicas: s.cfg.Replicas, Router: s.cfg.Router, Log: s.cfg.Log, Name: c.Name}
	if c.GroupCheckpoints {
		return &groupStore{Store: store, waiting: map[uint32][]checkpoint{}}
	}
	return store
}

func (s *Set) checkName(name string) error {
	switch {
	case name == "" || len(name) > room.MaxConsumerNameBytes || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "":
		return fmt.Errorf("a name must have 1 to %d lower-case letters, digits or hyphens", room.MaxConsumerNameBytes)
	case len(s.all) >= room.MaxConsumers:
		return fmt.Errorf("the limit is %d consumers", room.MaxConsumers)
	case slices.ContainsFunc(s.all, func(n *named) bool { return n.Name == name }):
		return errors.New("the name is already in use")
	}
	return nil
}

// PreSend returns the step that marks a command for the consumers that want its event.
func (s *Set) PreSend() router.Step { return router.Step{Name: "consumers", Plan: s.plan} }

func (s *Set) plan(c room.Command) (router.Plan, error) {
	s.Mark(&c)
	return router.Plan{Command: c}, nil
}

// Run delivers events until ctx ends.
func (s *Set) Run(ctx context.Context) error {
	var running sync.WaitGroup
	for _, n := range s.all {
		running.Go(func() {
			n.runner.Run(ctx, func() map[uint32]uint64 { return s.cfg.Replicas.LedAt(directory.LevelConsumers) })
		})
	}
	<-ctx.Done()
	running.Wait()
	return nil
}

// Mark names the consumers that want a command's event. Below their feature level some replica
// could not apply such a command.
func (s *Set) Mark(c *room.Command) {
	imported := c.Detail.Imported()
	if imported || c.Kind >= room.Claim || !s.cfg.Cluster.Supports(directory.LevelConsumers) {
		return
	}
	app, _ := s.cfg.Cluster.State().App(c.ID.App)
	names := make([]string, 0, room.MaxConsumers)
	for _, n := range s.all {
		if n.Wants(app, c) || c.Options&room.AppointSuccessor != 0 && n.Wants(app, &room.Command{ID: c.ID, Kind: room.Appoint, Detail: &room.Detail{Role: room.Owner}}) {
			names = append(names, n.Name)
		}
	}
	c.Consumers = strings.Join(names, ",")
}

func (s *Set) committed(group uint32, e room.Published) {
	for name := range strings.SplitSeq(e.Consumers, ",") {
		for _, n := range s.all {
			if n.Name != name {
				continue
			}
			n.runner.Notify(group, e.ID, e.Seq)
			if n.Urgent != nil && n.Urgent(e) {
				n.runner.Hurry(consumer.Key{Group: group, ID: e.ID}, e.Seq)
			}
		}
	}
}

func (s *Set) moved(group uint32, id room.ID) {
	for _, n := range s.all {
		n.runner.Reset(group, id)
	}
}

// waits reports whether a restore or a rehearsal holds back an app's events.
func (c *Consumer) waits(dir *directory.State, app string) bool {
	if dir.Rehearsal() && !c.RunsInRehearsal {
		return true
	}
	return c.WaitsForRestore && dir.Restoring(app)
}

// deliver passes the first batch of a range to a consumer, or the range itself if it has a Visit.
func (s *Set) deliver(ctx context.Context, n *named, r consumer.Range, state *any) (consumer.Result, error) {
	if n.waits(s.cfg.Cluster.State(), r.ID.App) {
		return consumer.Result{RetryAt: time.Now().Add(restorePollInterval)}, nil
	}
	if n.Timeout != NoTimeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(n.Timeout, handleTimeout))
		defer cancel()
	}
	if n.Visit != nil {
		return n.Visit(ctx, r, state)
	}
	batch, err := s.read(r)
	if len(batch.Events) == 0 { // events before an unreadable one are still delivered
		return consumer.Result{}, err
	}
	tail := &Tail{set: s, runner: n.runner, key: r.Key, last: batch.Events[len(batch.Events)-1].Seq}
	batch.Tail = tail
	seq, err := n.Handle(ctx, batch)
	if seq = min(seq, tail.last); seq <= r.After {
		err = cmp.Or(err, errNoProgress)
	}
	return consumer.Result{Delivered: seq, More: seq < r.Head}, err
}

// read returns the first batch of a range. It has no events if the room has left the group.
func (s *Set) read(r consumer.Range) (Batch, error) {
	batch := Batch{ID: r.ID, Group: r.Group}
	var unreadable error
	err := s.cfg.Replicas.Read(r.Group, func(store consensus.Reader) {
		if _, here := room.Load(store, r.ID); !here {
			return
		}
		batch.Epoch = room.Epoch(store, r.ID)
		decrypter := s.cfg.Keys.Decrypter(r.ID)
		for _, b := range room.Read(store, r.ID, r.After, maxBatchEvents, maxBatchBytes) {
			e, err := decrypter.Decode(b)
			if unreadable = cmp.Or(err, decrypter.Err()); unreadable != nil {
				return
			}
			batch.Events = append(batch.Events, e)
		}
	})
	return batch, cmp.Or(err, unreadable)
}
