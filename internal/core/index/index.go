// Package index keeps a stored index of each local replica's rooms, so that work can follow a word
// or a user instead of reading all history.
//
// For each room it lists the blocks of events that have a key. The keys are words, for search, and tags,
// such as the users whom an event concerns. For each tag it also lists the rooms, and for each word
// the public channels. An answer may include too much, and never too little: it includes all events
// and rooms that are not indexed yet.
//
// Each node builds its own index in the background. See docs/adr/0032-search-index.md.
package index

import (
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
)

const (
	// defaultDelay is how long a changed room waits, so that its events are indexed together. A room with
	// urgentEvents, or with imported or restored ones, does not wait.
	defaultDelay, urgentEvents = 2 * time.Minute, 1024
)

// Store is the node's replicas, each with the derived data in which its index is kept.
type Store interface {
	Groups() []uint32
	// Read shows the rooms that features may see.
	Read(group uint32, fn func(data, derived consensus.Reader)) error
	// Derive shows all rooms.
	Derive(group uint32, fn func(data consensus.Reader, derived Tx)) error
}

// Tx changes derived data. It does not see its own writes.
type Tx = replica.DerivedTx

// A Decrypter decrypts one room's events. Err reports the first text that it could not decrypt.
type Decrypter interface {
	Text(string) string
	Decode([]byte) (room.Event, error)
	Err() error
}

// Config is what an Index needs.
type Config struct {
	Store     Store
	Ring      func() *seal.Ring
	Decrypter func(room.ID) Decrypter
	Now       func() time.Time
	Log       *slog.Logger
	// Enabled reports whether the index may be stored. It must not become false again.
	Enabled func() bool
	// DiskShort reports whether the index should stop growing.
	DiskShort func() bool
	// ShortOfCPU, if not nil, reports whether indexing should wait.
	ShortOfCPU func() bool
	// Delay replaces defaultDelay unless it is 0.
	Delay time.Duration
}

// Index is a node's index of its replicas. It is safe for concurrent use.
type Index struct {
	cfg     Config
	words   WordsFunc
	taggers []Tagger
	ciphers sync.Map      // cipher.Block by key record
	writing chan struct{} // held by whoever changes the index
	wake    chan struct{}

	mu     sync.Mutex
	groups map[uint32]*backlog
	burst  burstMeter
}

// New returns an Index. Register its Observer and the sources of keys, and then call Run.
func New(cfg Config) *Index {
	if cfg.Delay == 0 {
		cfg.Delay = defaultDelay
	}
	return &Index{cfg: cfg, writing: make(chan struct{}, 1), wake: make(chan struct{}, 1), groups: map[uint32]*backlog{}}
}

// A WordsFunc adds the keys of the current text of some consecutive events, which are in one block.
type WordsFunc func(r room.Reader, id room.ID, first uint64, events [][]byte, d Decrypter, add func(key uint64)) error

// A Tagger adds the tags of an event. That is decrypted, except in inboxes and the rooms of nodes.
type Tagger func(id room.ID, e *room.Event, add func(Tag))

// SetWords sets the source of words. Raise formatVersion when its results change.
func (x *Index) SetWords(fn WordsFunc) { x.words = fn }

// AddTagger adds a source of tags. Raise formatVersion when its results change.
func (x *Index) AddTagger(fn Tagger) { x.taggers = append(x.taggers, fn) }

// Observer returns what the replicas must notify.
func (x *Index) Observer() replica.Observer {
	return replica.Observer{Event: x.noteEvent, Moved: x.noteMove, Changed: x.noteChange, Reset: x.forgetBacklog}
}

var metricBacklog = metric.New("index_backlog_events", "Events of this node's replicas that are not indexed yet. Searches and erasures read them instead.")

// Collect reports the metrics.
func (x *Index) Collect(m metric.Sink) { m.Gauge(metricBacklog, float64(x.Backlog())) }

// ReplicaStore returns the Store of a node.
func ReplicaStore(r *replica.Replicas) Store { return replicaStore{r} }

type replicaStore struct{ *replica.Replicas }

func (s replicaStore) Groups() (groups []uint32) {
	for _, status := range s.Host().Status() {
		groups = append(groups, status.ID)
	}
	return groups
}

func (s replicaStore) Read(group uint32, fn func(data, derived consensus.Reader)) error {
	return s.Host().ReadDerived(group, func(data, derived consensus.Reader) { fn(s.Visible(group, data), derived) })
}

func (s replicaStore) Derive(group uint32, fn func(consensus.Reader, Tx)) error {
	return s.Host().Derive(group, fn)
}
