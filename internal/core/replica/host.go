package replica

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
)

// DerivedTx changes the derived data of a group. It does not see its own writes.
type DerivedTx = interface {
	consensus.Tx
	DeletePrefix(prefix []byte)
}

// Host has the methods of [consensus.Host]. Use it instead of that type: the compiler instantiates
// Pebble's generic types again in every package that can reach them through a struct's fields, which
// takes seconds per package.
type Host interface {
	AddLearner(ctx context.Context, id uint32, node string, configIndex uint64) error
	Barrier(ctx context.Context, id uint32) error
	Check() error
	Close() error
	Copied(ctx context.Context, id uint32, eligible func(node string) bool) error
	Copies() map[string]uint64
	Demote(ctx context.Context, id uint32, node string, configIndex uint64) error
	Derive(id uint32, fn func(data consensus.Reader, derived DerivedTx)) error
	Disk() consensus.Disk
	DiskUsage(id uint32, from, to []byte) uint64
	Drop(id uint32) error
	EarlyTerm(id uint32) (term uint64, ok bool)
	Epoch(id uint32) uint64
	Fresh(id uint32) time.Time
	Has(id uint32) bool
	Held() ([]uint32, error)
	Unpurged() ([]uint32, error)
	Hold(id uint32, fn func(consensus.Reader)) error
	Hurry(id uint32)
	Keep(notes ...consensus.Note) error
	KeysRead() uint64
	LastStamp(id uint32) (time.Time, bool)
	Leader(id uint32) string
	Note(key []byte) ([]byte, error)
	Notes(prefix []byte, fn func(consensus.Note) error) error
	Outlived(id uint32) bool
	Promote(ctx context.Context, id uint32, node string, configIndex uint64) error
	Propose(id uint32, command []byte, done func(result any, err error))
	ProposeTold(id uint32, command []byte, onSubmit func(), done func(result any, err error))
	Read(id uint32, fn func(consensus.Reader)) error
	ReadDerived(id uint32, fn func(data, derived consensus.Reader)) error
	ReadOutlived(id uint32, fn func(consensus.Reader)) error
	Reclaim(ctx context.Context) error
	Recover(id uint32, firstCommand func(epoch uint64) (command []byte)) (epoch uint64, err error)
	Remove(ctx context.Context, id uint32, node string, configIndex uint64) error
	Renew(id uint32, firstCommand func(epoch uint64) (command []byte)) (epoch uint64, err error)
	Scrub(ctx context.Context, id uint32) error
	ScrubWith(ctx context.Context, id uint32, around func(rewrite func() error) error) error
	Serve(node string, s consensus.Stream) error
	ServeSnapshot(node string, s consensus.Stream) error
	SetHeartbeat(id uint32, heartbeat time.Duration)
	Start(cfg consensus.Group) error
	Status() []consensus.Status
	StoredBytes() uint64
	Transfer(ctx context.Context, id uint32, node string) (leader string, err error)
	Unheard(id uint32) bool
}
