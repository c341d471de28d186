package starling

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"hash/fnv"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// applyHooks installs the test hooks of the environment.
func (n *Node) applyHooks() {
	h := n.env.Hooks
	if h == nil {
		return
	}
	if h.BeforeDirectoryChange != nil {
		n.dir.hold = h.BeforeDirectoryChange
	}
	n.aggregated, n.fed, n.written = h.OnAggregate, h.OnEventsReceived, h.OnEventsWritten
	n.hurry, n.logEntries = time.Duration(max(h.ScanSpeedup, 1)), h.SnapshotEvery
	if h.SkipRoomLookup {
		n.places.ask = func(context.Context, uint32, room.ID, uint64) (found, error) { return found{}, nil }
	}
	if h.FastHoming {
		n.homing.every, n.homing.lasting, n.homing.counted = time.Minute, 2*time.Minute, time.Minute
	}
	if h.DropArrival != nil {
		propose := n.mover.propose
		n.mover.propose = func(group uint32, c room.Command, done func(*wire.Ack, error)) {
			if c.Kind == room.Arrive && h.DropArrival() {
				done(nil, wire.Errorf(wire.CodeUnavailable, "lost"))
				return
			}
			propose(group, c, done)
		}
	}
	if h.NoHistorySessions {
		n.mesh.Handle(mesh.StreamHistory, nil)
	}
}

// Probe gives test/mesh access to the internals of a node. It is not a stable API.
// test/mesh/node_test.go documents its methods.
type Probe struct{ *Node }

func (n Probe) Change(ctx context.Context, id string, c directory.Change) error {
	<-n.ready
	return n.dir.change(ctx, id, "operator", c)
}

func (n Probe) Directory() *directory.State { return n.dir.state() }

func (n Probe) FirstRoot() []string { return n.root.first }

func (n Probe) Asked(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	<-n.ready
	return n.query(ctx, p, q)
}

func (n Probe) MayCarry(app, name string, group uint32) (regions []string) {
	<-n.ready
	hop, _ := n.hop(room.ID{App: app, Room: name}, group, 0)
	for _, s := range hop.Alive {
		regions = append(regions, s.Region)
	}
	return regions
}

func (n Probe) LivesIn(app, name string) (groups, rest []uint32) {
	<-n.ready
	for _, s := range n.host.Status() {
		_ = n.host.Read(s.ID, func(r consensusReader) {
			id := room.ID{App: app, Room: name}
			if _, ok := room.Load(r, id); ok {
				groups = append(groups, s.ID)
			}
			if _, ok := room.Left(r, id); ok || room.Arriving(r, id) {
				rest = append(rest, s.ID)
			}
		})
	}
	return groups, rest
}

func (n Probe) KeysOf(app string) (keys int, hash [sha256.Size]byte) {
	<-n.ready
	h, name := sha256.New(), append([]byte(app), 0)
	held, _ := n.host.Held()
	slices.Sort(held)
	for _, group := range held {
		_ = n.host.Read(group, func(r consensusReader) {
			r.Scan([]byte{0}, []byte{255}, func(key, value []byte) bool {
				if bytes.Contains(key, name) {
					keys++
					fmt.Fprintf(h, "%d %q %q\n", group, key, value)
				}
				return true
			})
		})
	}
	return keys, [sha256.Size]byte(h.Sum(nil))
}

func (n Probe) Believe(app, name string, group uint32) {
	n.places.remember(room.ID{App: app, Room: name}, found{group: group, exists: true})
}

func (n Probe) KeepTwice(name, content string) error {
	c := room.Command{ID: room.ID{App: "demo", Room: name}, User: "alice", ClientMsgID: "twice", Kind: room.Message, Content: content}
	record, err := (&wire.PendingRecord{SinceMs: time.Now().UnixMilli(), Command: c.Append(nil)}).MarshalVT()
	if err != nil {
		return err
	}
	value := append([]byte{1}, record...)
	return pendingStore{n.host}.Keep([]pending.Record{{Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x01"), Value: value}, {Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x02"), Value: value}})
}

func (n Probe) Entries(group uint32) uint64 {
	for _, s := range n.host.Status() {
		if s.ID == group {
			return s.Applied
		}
	}
	return 0
}

func (n Probe) Signals() relay.SignalStats { return n.signals.Stats() }

func (n Probe) Metrics() http.Handler { return n.serveMetrics() }

func (n Probe) Traffic() []mesh.Traffic { return n.mesh.Stats().Traffic }

func (n Probe) Serve(ctx context.Context, conn net.Conn, app, user string) error {
	<-n.ready
	return relay.NewSession(relay.SessionConfig{
		Peer: relay.Peer{App: app, User: user}, Frames: wire.NewReader(conn, wire.ClientFrame), Replies: conn,
		Hub: n.hub, Backend: (*backend)(n.Node), Limits: relay.Limits{Follows: linkFollows, Asks: linkAsks},
	}).Run(ctx)
}

func (n Probe) Histories() int {
	n.histories.mu.Lock()
	defer n.histories.mu.Unlock()
	return len(n.histories.all)
}

func (n Probe) CopyRooms(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	<-n.ready
	return (*backend)(n.Node).Copy(ctx, relay.Peer{Operator: true}, c)
}

func (n Probe) Copies() int {
	n.copies.mu.Lock()
	defer n.copies.mu.Unlock()
	return len(n.copies.all)
}

func (n Probe) AdoptRooms(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	<-n.ready
	return (*backend)(n.Node).Adopt(ctx, p)
}

func (n Probe) Holds(app, name string) map[uint32]string {
	leaders := map[uint32]string{}
	<-n.ready
	for _, s := range n.host.Status() {
		_ = n.host.Read(s.ID, func(r consensusReader) {
			if _, ok := room.Load(r, room.ID{App: app, Room: name}); ok {
				leaders[s.ID] = s.Leader
			}
		})
	}
	return leaders
}

func (n Probe) GroupOf(app, name string) (uint32, error) {
	return n.locate(room.ID{App: app, Room: name})
}

func (n Probe) VotersOf(group uint32) []string { return n.replicas(group).Voters }

func (n Probe) States(each func(group uint32, applied, hash uint64)) {
	<-n.ready
	for _, s := range n.host.Status() {
		h := fnv.New64a()
		err := n.host.Read(s.ID, func(r consensusReader) {
			r.Scan(nil, nil, func(key, value []byte) bool {
				_, _ = h.Write(append(append([]byte{byte(len(key))}, key...), value...))
				return true
			})
		})
		if err != nil {
			continue
		}
		each(s.ID, s.Applied, h.Sum64())
	}
}
