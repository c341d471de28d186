package consensus

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/wire"
)

// Limits of a Host.
const (
	// QueuedCommands and QueuedBytes limit the number and total size of one group's commands that
	// wait to enter the Raft log. Beyond either limit, Propose fails with overloaded.
	QueuedCommands = 8192
	QueuedBytes    = 16 << 20
	// EntryBytes limits the total size of the commands in one Raft entry, and therefore the size of
	// a single command.
	EntryBytes = 256 << 10
	// maxAppendEntries is how many entries one AppendEntries carries. Raft
	// counts entries, not bytes: this many of the largest fit wire.NodeFrame,
	// with 256 KiB to spare for their headers.
	maxAppendEntries = wire.NodeFrame/EntryBytes - 1
	// maxPipelined bounds a group's in-flight AppendEntries to one peer.
	maxPipelined = 8
	// unsentBytes bounds the send queue of one peer.
	unsentBytes = 2 * wire.NodeFrame
	// maxQueuedRequests and maxQueuedRequestBytes bound a group's queue of peer requests. Further
	// requests are rejected, and the peer retries.
	maxQueuedRequests     = 256
	maxQueuedRequestBytes = 4 * wire.NodeFrame
	// recentEntries and recentBytes bound the log entries kept in memory per
	// group, for followers that are a round trip behind.
	recentEntries = 256
	recentBytes   = 1 << 20
	// snapshotsInFlight bounds the snapshots sent, and those received, at once.
	snapshotsInFlight = 2
	// importBytes bounds one batch of a snapshot import.
	importBytes = 1 << 20
	// importFlush is how many bytes of a snapshot are imported between Pebble flushes. Without
	// them, the memtables alone could fill a node with 256 MiB.
	importFlush = 32 << 20

	// requestTimeout is how long a nearby peer may take to answer; see allowForLoss.
	requestTimeout = 3 * time.Second
	// dialTimeout bounds the opening of a stream.
	dialTimeout = 5 * time.Second
	// minRedialDelay and maxRedialDelay bound the backoff after a stream has broken.
	minRedialDelay = 50 * time.Millisecond
	maxRedialDelay = time.Second
	// installTimeout is how long a follower may report no progress with a snapshot that it has received.
	installTimeout = 10 * time.Minute
	// drainTimeout is how long Close waits for in-flight commands.
	drainTimeout = 300 * time.Millisecond
	// overloadRetryDelay is the retry_after of a refused command.
	overloadRetryDelay = 50 * time.Millisecond
)

// ErrLocked is returned by Open if another process is using the data folder.
var ErrLocked = errors.New("consensus: data folder is in use by another process")

// ErrDamaged is returned by Open if the database is corrupt. If other nodes hold replicas, the
// operator can restart the node with an empty data folder.
var ErrDamaged = errors.New("consensus: the data is damaged; if other nodes have replicas, move the data folder away and restart; the node then copies its data from those replicas, but loses its pending sends")

// ErrHalfRestored is returned by Start if a crash interrupted a snapshot installation and the
// snapshot file is missing or unreadable. The group's local data must be discarded and fetched
// again from other replicas.
var ErrHalfRestored = errors.New("consensus: a snapshot installation was interrupted")

// Machine is the state machine of one group. Its methods are called from one
// goroutine at a time.
type Machine interface {
	// Apply applies the commands of one Raft entry and returns one result per command. It must be
	// deterministic. now is the leader's timestamp of the entry, in Unix milliseconds. The commands
	// are valid only during the call. A machine that cannot continue, for example on a command or
	// value from a newer release, panics with an error; the Host then stops and passes that error
	// to Config.Fatal.
	Apply(tx Tx, now int64, commands [][]byte) []any
	// Committed is called once the writes of the preceding Apply calls are visible to readers.
	Committed()
	// Restored is called when a snapshot has replaced the state.
	Restored()
}

// Reader reads the key-value data of one group; each group has its own key space. The methods
// return no errors: a storage error stops the Host and aborts the enclosing Read or Apply.
type Reader interface {
	// Get returns the value of key, valid until the next call.
	Get(key []byte) ([]byte, bool)
	// Scan calls fn for from ≤ key < to in order (nil = no bound) until it
	// returns false; key and value are valid during fn only.
	Scan(from, to []byte, fn func(key, value []byte) bool)
	// Last returns the highest key with from ≤ key < to, valid until the next
	// call.
	Last(from, to []byte) (key []byte, ok bool)
}

// Tx reads and writes a group's data during Machine.Apply, and sees its own writes. A key must not
// be empty or start with 64 bytes of 0xff.
type Tx interface {
	Reader
	Set(key, value []byte)
	Delete(key []byte)
}

// FS is the filesystem that holds the data.
type FS = vfs.FS

// Stream is a connection to another node.
type Stream interface {
	io.ReadWriteCloser
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

// Config configures a Host. Node, Dir, Machine and Dial are required.
type Config struct {
	Node string // this node's ID
	Dir  string // the data folder
	FS   vfs.FS // default: the operating system's filesystem
	// NoSync disables fsync, so a crash can lose acknowledged writes. It is only for tests.
	NoSync bool
	// Machine returns a new state machine for a group.
	Machine func(group uint32) Machine
	// Join is called when a leader sends entries for a group that this node does not run. It
	// reports whether to start a replica, and with which settings. Group.Voters is ignored, because
	// the new replica gets the membership from the leader's log. Join may block. If it is nil, the
	// node never joins a group this way.
	Join func(group uint32) (Group, bool)
	// Left, if not nil, is called when this node's replica of a group stops while the Host keeps
	// running.
	Left func(group uint32)
	// Diverged, if not nil, is called on a group's leader when a replica on another node has committed
	// entries that the leader lacks, as after a voter's disk was rolled back. That replica refuses the
	// leader until Host.Renew supersedes it. Diverged may block, and is repeated until then.
	Diverged func(group uint32, node string)
	// Dial opens a stream to a node. That node must pass its end to ServeSnapshot if snapshot is
	// true, and to Serve otherwise.
	Dial func(ctx context.Context, node string, snapshot bool) (Stream, error)
	// Nodes returns all nodes that may hold replicas. A replica without a leader asks them whether
	// it was removed from its group. If Nodes is nil, it asks only the group's voters.
	Nodes func() []string
	// RTT returns the minimum round-trip time to a node, or 0 if it is unknown. The Host then uses
	// the last known one. Timeouts grow with it. If RTT is nil, all nodes count as nearby.
	RTT func(node string) time.Duration
	// Upgraded reports whether all nodes run release 0.8.0 or later. Only then do heartbeats wait for
	// each other, and does a leader with a distant quorum ask for promises (see Host.EarlyTerm) and let followers
	// commit what they store. Default: false.
	Upgraded func() bool
	// Files limits the table files that the database keeps open; default 1,000.
	Files int
	// Fatal is called once, with the first storage error. It should end the
	// process. Default: panic.
	Fatal func(error)
	Log   *slog.Logger // default: discard
	// Heartbeat is the election timeout: how long a follower waits without contact from its leader
	// before it campaigns. The default, 1.5 s, suits groups that span regions.
	Heartbeat time.Duration
	// CommitTimeout is how often an idle leader resends its commit index; default 800 ms.
	CommitTimeout time.Duration
	// ProposeTimeout is how long a Raft entry may take to commit before its commands fail with
	// unavailable, which means an unknown outcome; default 5 s. Distant voters raise it to at most 8 s.
	ProposeTimeout time.Duration
	// Depth is how many entries a group with nearby voters may have in flight; default 1. More and
	// smaller entries cost more than waiting for one.
	Depth int
	// CommitWindow returns the least time between the entries of a busy group with nearby voters; default
	// 10 ms. It may be 0, and must return quickly.
	CommitWindow func() time.Duration
	// Deferrable, if not nil, reports whether a command may wait up to 250 ms to share an entry with a
	// command that may not. Commands keep their order.
	Deferrable func(command []byte) bool
	// SnapshotEvery is the number of new entries after which a group takes a snapshot and truncates
	// its log; default 8192. TrailingLogs is how many entries it keeps; default 2048.
	SnapshotEvery, TrailingLogs uint64
	// SnapshotBytes and TrailingBytes are SnapshotEvery and TrailingLogs in bytes. The size is
	// checked every second, and the limit that is reached first applies. The defaults, 32 MiB and
	// 16 MiB, together fit in a memtable, so most entries are deleted before they reach a table.
	// On a small disk the defaults are lower.
	SnapshotBytes, TrailingBytes uint64
	// RetainedBytes is the size up to which the logs of all groups together keep further entries for
	// replicas that are away or behind. A full disk and Scrub override it. The default is a twentieth
	// of the disk and at most 4 GiB, or nothing if TrailingLogs or TrailingBytes is set.
	RetainedBytes uint64
	// DiskReservePercent is the share of the disk that those entries must leave free.
	DiskReservePercent int
	// Reachable, if set, reports whether a node is up. A follower keeps its log for a replica on a node
	// that is not, because it may be the leader by the time that node returns.
	Reachable func(node string) bool
	// SnapshotInterval is how often SnapshotEvery is checked; default 30 s.
	SnapshotInterval time.Duration
	// BufferBytes is how much applied data all groups together keep in memory before they flush it
	// to the store. The default is 32 MiB, or a 32nd of Go's memory limit if that is less.
	BufferBytes int
	// Now is the clock that timestamps entries; default time.Now.
	Now func() time.Time
	// Trust confines other nodes to some groups. By default all nodes are trusted with all groups.
	Trust Trust
	// Metered, if set, reports whether traffic to a node is expensive. Its learners get fewer heartbeats.
	Metered func(node string) bool
	// Lazy, if set, reports whether a learner on a metered link is only a copy, which is not about to be
	// promoted. It then gets no heartbeats, and entries up to 2 s late; see Host.Hurry. One of the two
	// nodes is this one.
	Lazy func(group uint32, leader, learner string) bool

	failpoints failpoints
	// Admit, if set, is called before a follower stores entries or a snapshot of the given size. An error
	// refuses them, and the leader retries.
	Admit func(group uint32, bytes uint64, snapshot bool) error
}

func (c Config) withDefaults() Config {
	if c.FS == nil {
		c.FS = vfs.Default
	}
	if c.Fatal == nil {
		c.Fatal = func(err error) { panic(err) }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Trust == nil {
		c.Trust = fullTrust{}
	}
	if c.Admit == nil {
		c.Admit = func(uint32, uint64, bool) error { return nil }
	}
	if c.RTT != nil {
		c.RTT = rememberRTTs(c.RTT)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Heartbeat = cmp.Or(c.Heartbeat, 1500*time.Millisecond)
	c.CommitTimeout = cmp.Or(c.CommitTimeout, 800*time.Millisecond)
	c.ProposeTimeout = cmp.Or(c.ProposeTimeout, 5*time.Second)
	c.Depth = cmp.Or(c.Depth, 1)
	if c.CommitWindow == nil {
		c.CommitWindow = func() time.Duration { return defaultCommitWindow }
	}
	c.SnapshotEvery = cmp.Or(c.SnapshotEvery, 8192)
	disk := measureDisk(c.FS, c.Dir)
	if c.TrailingLogs == 0 && c.TrailingBytes == 0 {
		c.RetainedBytes = cmp.Or(c.RetainedBytes, min(cmp.Or(disk.Size/20, maxRetainedBytes), maxRetainedBytes))
	}
	c.TrailingLogs = cmp.Or(c.TrailingLogs, 2048)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, limitForDisk(disk, 32<<20, 2))
	c.TrailingBytes = cmp.Or(c.TrailingBytes, limitForDisk(disk, 16<<20, 2))
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, 30*time.Second)
	return c
}

// Group holds the settings with which a node starts its replica of a Raft group.
type Group struct {
	ID uint32
	// Voters is the initial membership, and must be the same on every node. Later memberships come
	// from the log. A node that is not listed waits for the leader to add it.
	Voters []string
	// Preferred makes this node campaign at once if the group has no leader when the replica
	// starts.
	Preferred bool
	// Heartbeat, if not 0, overrides Config.Heartbeat for this group. It must be the same on every
	// node. 500 ms is enough if all voters are in one region. With Config.RTT, a follower waits at least
	// four round trips for a distant leader, and a leader fourteen, up to 8 s, for a distant quorum.
	// Host.SetHeartbeat changes it later.
	Heartbeat time.Duration
}

// Status is one node's view of a Raft group.
type Status struct {
	ID        uint32
	Leader    string // the leader's node ID; "" if unknown
	State     string // leader, follower, candidate or shutdown; stalled while the disk is unresponsive
	Term      uint64
	Applied   uint64 // index of the last applied entry
	Commit    uint64 // index of the last entry known to be committed
	LastIndex uint64 // index of the last entry in the log
	LastTerm  uint64 // term of the entry at LastIndex
	Voters    []string
	// Doubt describes why this replica may have lost acknowledged writes, or is "" if it is
	// healthy. Such a replica cannot lead, and its voting is suspended or restricted. It recovers
	// when its log reaches the index Tip (0 if not known yet), which requires a quorum of the other
	// voters. Without that quorum, use Host.Recover.
	Doubt string
	Tip   uint64
	// Replicas is the latest membership known to this node, committed or not.
	Replicas []Replica
	// ConfigIndex is the log index of the latest membership that this node knows to be committed.
	ConfigIndex uint64
	// Epoch is the time of the group's last forced recovery (Host.Recover) in Unix milliseconds, or
	// 0 if there was none. Replicas in different epochs may have diverging logs.
	Epoch uint64
	// Removed reports that this replica has learned of its removal from the group, and may be
	// deleted with Host.Drop. A removed replica that has not learned of it does not disrupt the
	// group either.
	Removed bool
	// Installing reports that a received snapshot is replacing the data. The indexes are still those
	// from before.
	Installing bool
}
