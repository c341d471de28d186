package revocations

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// MaxEntries limits the revoked users of an app, and likewise its erased users, suspended users and
// signed-out devices. Each takes about 110 bytes of every node's memory.
const MaxEntries = 5_000_000

// levelOf returns the feature level from which all nodes can read the entries.
func levelOf(entries []entry.Entry) directory.Level {
	level := directory.LevelRelease05
	for _, e := range entries {
		level = max(level, e.Kind.Level())
	}
	return level
}

// Append adds entries to an app's log, and returns once this node enforces them. It does not retry.
func (m *Mirror) Append(ctx context.Context, app string, entries ...entry.Entry) error {
	t, err := m.open(app)
	if err == nil {
		err = m.cfg.Cluster.Require(levelOf(entries), "an entry in the log of revocations")
	}
	if err == nil {
		err = m.send(ctx, t, entries)
	}
	if err != nil {
		return err
	}
	defer signal(m.wanted)
	defer signal(t.wake)
	return m.merge(t, entries, nil)
}

// Remember enforces entries on this node, also after a restart, and appends them once the log is reachable.
func (m *Mirror) Remember(app string, entries ...entry.Entry) error {
	t, err := m.open(app)
	if err == nil {
		entries, err = t.lacking(entries)
	}
	if err != nil {
		return err
	}
	defer signal(m.wanted)
	defer signal(t.wake)
	_, err = t.merge(entries, nil)
	return err
}

// Reachable reports whether an attempt to append is worthwhile.
func (m *Mirror) Reachable(app string) bool {
	return m.Enabled() && (m.cfg.Cluster.AtSite() || !m.cfg.Router.RoomCutOff(roomOf(app)))
}

func (m *Mirror) send(ctx context.Context, t *table, entries []entry.Entry) error {
	entries, err := t.lacking(entries)
	for batch := range slices.Chunk(entries, entry.MaxBatch) {
		if err = m.sendBatch(ctx, t.app, entry.Encode(batch)); err != nil {
			break
		}
	}
	return err
}

func (m *Mirror) sendBatch(ctx context.Context, app, batch string) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if m.cfg.Cluster.AtSite() {
		node, err := m.cfg.Directory.Uplink()
		if err == nil {
			_, err = query.Call(ctx, m.cfg.Registry, node, peerop.AppendRevocations, peerop.AppendRevocationsArgs{App: app, Entries: batch})
		}
		return err
	}
	if a, _ := m.cfg.Cluster.State().App(app); !a.RevocationLog { // first, so that no node overlooks the log
		change := directory.Change{SetApp: directory.AppSettings{App: app, Settings: directory.Settings{RevocationLog: true}}}
		if err := m.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change); err != nil {
			return err
		}
	}
	_, err := m.cfg.Router.SendWait(ctx, room.Command{
		ID: roomOf(app), User: room.RevocationsUser, ClientMsgID: rand.Text(), Kind: room.Message, Content: batch, Rank: room.Owner, Detail: &room.Detail{Silent: true},
	})
	return err
}

// appendable leaves out what this node may not write: a limited site only signs devices out.
func (m *Mirror) appendable(entries []entry.Entry) []entry.Entry {
	if site, _ := m.cfg.Cluster.State().Site(m.cfg.Cluster.Region); site.Limited {
		return slices.DeleteFunc(entries, func(e entry.Entry) bool { return e.Kind != entry.SignOut })
	}
	return entries
}

// serveAppend handles peerop.AppendRevocations.
func (m *Mirror) serveAppend(ctx context.Context, _ relay.Peer, a peerop.AppendRevocationsArgs) (none struct{}, _ error) {
	if m.cfg.Cluster.AtSite() {
		return none, wire.Errorf(wire.CodeForbidden, "only a node of an ordinary region stores revocations for a site")
	}
	entries, err := entry.Decode(a.Entries)
	if err != nil {
		return none, err
	}
	return none, m.Append(ctx, a.App, entries...)
}

// restore handles admin.RestoreRevocationLog.
func (m *Mirror) restore(ctx context.Context, _ relay.Peer, a admin.RestoreRevocationLogArgs) (none struct{}, _ error) {
	entries, err := entry.Decode(a.Entries)
	if err != nil {
		return none, err
	}
	// Nothing would lift these: the restore applies the backup's erasures itself.
	entries = slices.DeleteFunc(entries, func(e entry.Entry) bool { return e.Kind == entry.Erasing })
	if level := levelOf(entries); !m.cfg.Directory.AwaitLevel(ctx, level) { // retries would not help
		tooLow := wire.AsError(m.cfg.Cluster.Require(level, "this backup"))
		return none, wire.Errorf(wire.CodeConflict, "%s", tooLow.Message)
	}
	return none, m.Append(ctx, a.App, entries...)
}
