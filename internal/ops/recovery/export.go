package recovery

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxExports bounds the open exports of a node. Each keeps its snapshot on the disk.
	maxExports = 64
	// exportIdleTimeout closes an export that nobody reads.
	exportIdleTimeout = 2 * time.Minute
	// maxRoomsPerFrame bounds the rooms of one request or response.
	maxRoomsPerFrame = 4096
)

// errExportClosed tells the client to start a new export.
var errExportClosed = wire.Errorf(wire.CodeNotFound, "the snapshot export is closed: it was idle for too long, or its node has restarted")

var errDirectoryGroup = wire.Errorf(wire.CodeBadRequest, "group 0 holds the directory, which is not copied as a room")

// export is an open snapshot of a group, which a client reads part by part.
// One goroutine holds the snapshot and performs all reads.
type export struct {
	reads  chan func(consensus.Reader) // a nil func closes the export
	closed chan struct{}
}

// Copy serves a Copy frame, as in relay.Backend. An export starts on the group's leader, so that it
// has all acknowledged events, and stays on that node. Its name starts with the node's name.
func (s *Service) Copy(ctx context.Context, p relay.Peer, req *wire.Copy) (_ *wire.Parts, err error) {
	if p.Node == "" && req.Copy == "" {
		defer func() { s.cfg.Registry.Audit(p.User, "Copy", err, fmt.Sprint("group ", req.Group)) }()
	}
	node := req.Copy[:max(0, strings.LastIndexByte(req.Copy, '/'))]
	switch {
	case req.Group == 0:
		return nil, errDirectoryGroup
	case len(req.Parts) > maxRoomsPerFrame:
		return nil, tooManyRooms(len(req.Parts))
	case req.Copy == "":
		if node, err = s.cfg.Replicas.Leader(req.Group); err != nil {
			return nil, err
		}
	}
	c := s.cfg.Cluster
	if node == c.Node {
		return s.readExport(ctx, req)
	}
	g, _ := c.State().Group(req.Group)
	switch {
	case p.Node != "":
		return nil, s.cfg.Replicas.NotLeader(req.Group)
	case !g.Allows(c.Region) && !cluster.OnlyForHomes(c.State().Apps(), g.Class): // the rule of homes permits transit
		return nil, wire.Errorf(wire.CodeRegion, "the rooms of group %d must not pass through region %s: connect to %s", req.Group, c.Region, g.Region)
	case req.Copy != "" && !s.cfg.Peers.Connected(node): // the group may be elsewhere by the time the node is back
		return nil, errExportClosed
	}
	answer, err := s.cfg.Peers.AskBulk(ctx, node, &wire.Frame{Body: &wire.Frame_Copy{Copy: req}})
	if err != nil {
		s.cfg.Replicas.NoteLeaderError(req.Group, err)
		return nil, wire.AsError(err)
	}
	return answer.GetParts(), nil
}

func tooManyRooms(n int) error {
	return wire.Errorf(wire.CodeTooMany, "the request has %d rooms; the limit is %d", n, maxRoomsPerFrame)
}

// OpenExports returns the number of open snapshot exports on this node.
func (s *Service) OpenExports() int {
	s.exportsMu.Lock()
	defer s.exportsMu.Unlock()
	return len(s.exports)
}

// readExport serves req from a local export, which it opens if req names none.
func (s *Service) readExport(ctx context.Context, req *wire.Copy) (*wire.Parts, error) {
	name := req.Copy
	if name == "" {
		if err := s.cfg.Replicas.Host().Barrier(ctx, req.Group); err != nil {
			return nil, err
		}
		name = s.cfg.Cluster.Node + "/" + rand.Text()
		if err := s.openExport(name, req.Group); err != nil {
			return nil, err
		}
	}
	s.exportsMu.Lock()
	e := s.exports[name]
	s.exportsMu.Unlock()
	if e == nil {
		return nil, errExportClosed
	}
	result := make(chan *wire.Parts, 1)
	var readErr error // set before the result is sent
	read := func(r consensus.Reader) {
		parts := &wire.Parts{Copy: name}
		parts.Parts, readErr = s.readParts(r, req)
		result <- parts
	}
	if req.Over {
		result <- &wire.Parts{Copy: name}
		read = nil
	}
	select {
	case e.reads <- read:
	case <-e.closed:
		return nil, errExportClosed
	case <-ctx.Done():
		return nil, wire.Errorf(wire.CodeUnavailable, "the snapshot export %s is busy", name)
	}
	select {
	case parts := <-result:
		if readErr != nil {
			return nil, readErr
		}
		return parts, nil
	case <-e.closed: // the store has failed
		return nil, errExportClosed
	}
}

// openExport takes a snapshot of a group and serves it in the background.
func (s *Service) openExport(name string, group uint32) error {
	ctx := s.cfg.Tasks.Context()
	s.exportsMu.Lock()
	defer s.exportsMu.Unlock()
	if len(s.exports) >= maxExports {
		return wire.Errorf(wire.CodeTooMany, "this node has %d open snapshot exports, which is the limit", maxExports).After(time.Second)
	}
	if ctx.Err() != nil {
		return wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	}
	e := &export{reads: make(chan func(consensus.Reader)), closed: make(chan struct{})}
	s.exports[name] = e
	s.cfg.Tasks.Go(func() {
		err := s.cfg.Replicas.Host().Hold(group, func(r consensus.Reader) { e.serve(ctx, s.cfg.Replicas.Visible(group, r)) })
		s.cfg.Log.Debug("closed a snapshot export", "group", group, "copy", name, "err", err)
		close(e.closed)
		s.exportsMu.Lock()
		defer s.exportsMu.Unlock()
		delete(s.exports, name)
	})
	return nil
}

// serve performs reads until the client closes the export, it is idle for too long, or ctx ends.
func (e *export) serve(ctx context.Context, r consensus.Reader) {
	idle := time.NewTimer(exportIdleTimeout)
	defer idle.Stop()
	for {
		select {
		case read := <-e.reads:
			if read == nil {
				return
			}
			read(r)
			idle.Reset(exportIdleTimeout)
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// readParts returns as much as fits into a frame of what req asks for: the rooms that have moved
// away, the states of the group's rooms, or the events of some rooms.
func (s *Service) readParts(r consensus.Reader, req *wire.Copy) (parts []*wire.Part, _ error) {
	after := room.ID{App: req.App, Room: req.Room}
	budget := wire.CopyBytes
	add := func(p *wire.Part) (more bool) {
		parts = append(parts, p)
		budget -= p.SizeVT()
		return budget > 0
	}
	switch {
	case req.Gone:
		for _, id := range room.Gone(r, after, maxRoomsPerFrame) {
			group, _ := room.Moved(r, id)
			if !add(&wire.Part{App: id.App, Room: id.Room, Error: &wire.Error{Code: wire.CodeMoved, Group: group}}) {
				break
			}
		}
	case len(req.Parts) == 0:
		for len(parts) == 0 { // an empty response ends the listing, so skip pages of removed rooms
			rooms := room.ListAll(r, after, maxRoomsPerFrame)
			if len(rooms) == 0 {
				break
			}
			for _, info := range rooms {
				after, info.State.Epoch = info.ID, room.Epoch(r, info.ID)
				if !info.State.Removed() && !add(&wire.Part{App: info.ID.App, Room: info.ID.Room, State: info.State.Append(nil), Region: s.movedTo(info, req.Group)}) {
					break
				}
			}
		}
	}
	for _, p := range req.Parts {
		id := room.ID{App: p.App, Room: p.Room}
		events := room.Read(r, id, p.AfterSeq, wire.CopyBytes, budget)
		err := s.cfg.Keys.Export(id, events)
		if _, exists := s.cfg.Cluster.State().App(id.App); exists && err != nil { // a site drops a deleted app's keys
			return nil, err
		}
		s.exportSignIns(id, events)
		if !add(&wire.Part{App: p.App, Room: p.Room, AfterSeq: p.AfterSeq, Events: events}) {
			break
		}
	}
	return parts, nil
}

// exportSignIns rewrites in place the events with the records of devices.
func (s *Service) exportSignIns(id room.ID, events [][]byte) {
	for i, encoded := range events {
		if wire.EventKind(encoded) != wire.Kind_KIND_RECORD {
			continue
		}
		if e, err := replica.DecodeEvent(encoded); err == nil && s.cfg.ExportSignIn(id, &e) {
			events[i] = replica.EncodeEvent(&e)
		}
	}
}
