package dirsync

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// ErrRepeatedID means that a different change was already made with the same ID.
var ErrRepeatedID = wire.Errorf(wire.CodeConflict, "another change was already made with this ID")

// Change submits a change and returns once this node has applied it. A change
// that is repeated with the same id takes effect once. Errors are *wire.Error.
func (d *Directory) Change(ctx context.Context, id, user string, change directory.Change) error {
	level := change.Level()
	if level >= directory.LevelRelease05 && !d.cfg.Cluster.AtSite() {
		d.AwaitLevel(ctx, level) // the apps of a new cluster have such a setting before its level has risen
	}
	if err := d.cfg.Cluster.Require(level, "this change"); err != nil {
		return err
	}
	stamp := d.cfg.Cluster.State().LastDeletionOf(change.App())
	if d.cfg.Cluster.AtSite() {
		return d.changeFromSite(ctx, peerop.SiteChangeArgs{ID: id, User: user, Stamp: stamp, Change: directory.Encode(change)})
	}
	return d.submit(ctx, id, user, change, stamp)
}

// submit proposes a change. stamp becomes the type of its event: the last deletion of its app's
// name, as far as the proposer knows.
func (d *Directory) submit(ctx context.Context, id, user string, change directory.Change, stamp uint64) error {
	c, err := stampedCommand(id, user, withoutSameRules(d.cfg.Cluster.State(), change), stamp)
	if err != nil {
		return err
	}
	ack, err := d.cfg.Router.ProposeWait(ctx, 0, c)
	if wire.Code(err) == wire.CodeConflict {
		return ErrRepeatedID
	}
	if err != nil {
		return err
	}
	return cluster.WireError(d.outcomes.wait(ctx, ack.Seq))
}

// CatchUp returns once this node has applied all changes that were committed before the call.
func (d *Directory) CatchUp(ctx context.Context) error {
	if d.cfg.Cluster.AtSite() {
		return d.catchUpSite(ctx)
	}
	head, err := d.cfg.Router.Read(ctx, cluster.DirectoryRoom, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil {
		return err
	}
	if err := d.outcomes.wait(ctx, head.HeadSeq); ctx.Err() != nil { // else it is the refusal of the last change
		return cluster.WireError(err)
	}
	return nil
}

// withoutSameRules omits the placement from a replacement that keeps it, if the rules of many sites
// make the change too large.
func withoutSameRules(state *directory.State, change directory.Change) directory.Change {
	app := &change.ReplaceApp.App
	if was, ok := state.App(app.Name); ok && state.Level() >= directory.LevelDerivedLists && len(directory.Encode(change)) > room.ContentBytes &&
		was.Digest() == change.ReplaceApp.Was && slices.Equal(was.Homes, app.Homes) && reflect.DeepEqual(was.Rules, app.Rules) {
		app.Homes, app.Rules = nil, nil
	}
	return change
}

// stampedCommand returns the validated command of a change.
func stampedCommand(id, user string, change directory.Change, stamp uint64) (room.Command, error) {
	c := changeCommand(id, user, change)
	if stamp > 0 {
		c.Type = strconv.FormatUint(stamp, 10)
	}
	if _, err := directory.Decode([]byte(c.Content)); err != nil {
		return c, cluster.WireError(err)
	}
	if err := c.Validate(); err != nil {
		return c, cluster.WireError(err)
	}
	return c, nil
}

func changeCommand(id, user string, change directory.Change) room.Command {
	return room.Command{
		ID: cluster.DirectoryRoom, User: user, ClientMsgID: id, Kind: room.Message, Content: string(directory.Encode(change)), Access: room.Open,
	}
}

// maxOutcomes is the number of most recent changes whose refusals are remembered.
const maxOutcomes = 256

// outcomes lets callers wait for a change to be applied, and learn whether it was refused.
type outcomes struct {
	mu       sync.Mutex
	seq      uint64
	refused  map[uint64]error
	advanced chan struct{}
}

func (o *outcomes) record(seq uint64, refusal error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.refused == nil {
		o.refused = map[uint64]error{}
	}
	o.seq, o.refused[seq] = seq, refusal
	delete(o.refused, seq-maxOutcomes)
	if o.advanced != nil {
		close(o.advanced)
		o.advanced = nil
	}
}

// reset forgets all outcomes, because a new epoch reuses their sequence numbers.
func (o *outcomes) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.seq, o.refused = 0, nil
}

func (o *outcomes) wait(ctx context.Context, seq uint64) error {
	for {
		o.mu.Lock()
		applied, refusal := o.seq >= seq, o.refused[seq]
		if o.advanced == nil {
			o.advanced = make(chan struct{})
		}
		advanced := o.advanced
		o.mu.Unlock()
		if applied {
			return refusal
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return wire.Errorf(wire.CodeUnavailable, "change %d of the directory has not reached this node yet", seq)
		}
	}
}
