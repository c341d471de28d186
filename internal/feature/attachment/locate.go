package attachment

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// locate finds a store that has a file of an app. It returns the zero value if no reachable one does.
func (s *Service) locate(ctx context.Context, id room.ID, file string) peerop.FileLocation {
	return bestLocation(s.locations(ctx, id, file, false))
}

// locateForUpload is locate for a file that a room of a group may be about to get. With locality it asks
// only the group's nodes in its own region, so that an upload waits for no other.
func (s *Service) locateForUpload(ctx context.Context, id room.ID, file string, g directory.Group) peerop.FileLocation {
	c := s.cfg.Cluster
	if !c.HasLocality(id.App) {
		return s.locate(ctx, id, file)
	}
	args := peerop.LocateFileArgs{App: id.App, Room: id.Room, FileID: file}
	nodes := slices.DeleteFunc(replicasOf(g), func(node string) bool { n, _ := c.State().Node(node); return n.Region != c.LeaderRegion(g.Region) })
	return bestLocation(append(s.locateLocal(ctx, args), s.locateOn(ctx, nodes, args, false)...))
}

// locateRecord is locate for a file that the room should have. The error says why it is unavailable.
func (s *Service) locateRecord(ctx context.Context, id room.ID, file string) (node string, r files.Record, _ error) {
	found := s.withOtherSites(ctx, id, file, s.locations(ctx, id, file, false))
	if best := bestLocation(found); best.Record != nil {
		err := json.Unmarshal(best.Record, &r)
		return best.Node, r, err
	}
	err := s.explainAbsence(ctx, id, file, found)
	err.Retryable = false // the SDKs would wait in silence, and the outage may be long
	return "", r, err
}

// holders is files.Config.Locate.
func (s *Service) holders(ctx context.Context, id room.ID, file string) (nodes []string, _ error) {
	found := s.withOtherSites(ctx, id, file, s.locations(ctx, id, file, true))
	for _, l := range found {
		if l.Record != nil {
			nodes = append(nodes, l.Node)
		}
	}
	if len(nodes) == 0 {
		return nil, s.explainAbsence(ctx, id, file, found)
	}
	return nodes, nil
}

// locations returns what the stores know of a file, the quickest to respond first. Those that do not
// respond are Unknown. Unless all is set, it stops at the first one with the room's record.
func (s *Service) locations(ctx context.Context, id room.ID, file string, all bool) []peerop.FileLocation {
	args := peerop.LocateFileArgs{App: id.App, Room: id.Room, FileID: file}
	found := s.locateLocal(ctx, args)
	if !all && bestLocation(found).Record != nil {
		return found
	}
	nodes, _ := s.nodesFor(id)
	return append(found, s.locateOn(ctx, nodes, args, all)...)
}

// withOtherSites extends the search for a message's file that the usual stores lack. It may still be
// at the site where it was uploaded.
func (s *Service) withOtherSites(ctx context.Context, id room.ID, file string, found []peerop.FileLocation) []peerop.FileLocation {
	if bestLocation(found).Record != nil {
		return found
	}
	if _, others := s.nodesFor(id); len(others) > 0 {
		if ref, _ := s.lookUp(ctx, fileRef{id.App, id.Room, file}); ref.Seq > 0 || !ref.Known {
			return append(found, s.locateOn(ctx, others, peerop.LocateFileArgs{App: id.App, Room: id.Room, FileID: file}, false)...)
		}
	}
	return found
}

// nodesFor splits the nodes that serve a room's app. otherSites are at sites that have neither this
// node nor a replica of the room. There may be thousands, so routine work leaves them out.
func (s *Service) nodesFor(id room.ID) (usual, otherSites []string) {
	c, replicas := s.cfg.Cluster, replicasOf(s.likelyGroup(id))
	state := c.State()
	for _, node := range c.Serving(s.members(), id.App) {
		if n, _ := state.Node(node); state.IsSite(n.Region) && n.Region != c.Region && !slices.Contains(replicas, node) {
			otherSites = append(otherSites, node)
		} else {
			usual = append(usual, node)
		}
	}
	return usual, otherSites
}

// locateOn is locations for the stores of other nodes.
func (s *Service) locateOn(ctx context.Context, nodes []string, args peerop.LocateFileArgs, all bool) (found []peerop.FileLocation) {
	ctx, cancel := context.WithTimeout(ctx, s.timeoutFor(room.ID{App: args.App, Room: args.Room}, query.GatherTimeout))
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, node := range nodes {
		if node == s.local.node {
			continue
		}
		calls.Go(func() {
			rows := []peerop.FileLocation{{Node: node, Unknown: true}}
			if s.cfg.Cluster.Reachable(node) {
				if answer, err := query.Call(ctx, s.cfg.Registry, node, peerop.LocateFile, args); err == nil && answersFor(args, answer) {
					rows = answer
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if found = append(found, rows...); !all && bestLocation(rows).Record != nil {
				cancel()
			}
		})
	}
	calls.Wait()
	return found
}

// members returns the nodes that are not revoked, whether online or not.
func (s *Service) members() []string {
	return slices.DeleteFunc(s.cfg.Cluster.NodeNames(), s.cfg.Cluster.State().IsRevoked)
}

// bestLocation returns the first location that has the room's record, or else the first that
// responded.
func bestLocation(found []peerop.FileLocation) (best peerop.FileLocation) {
	for _, l := range slices.Backward(found) {
		if l.Record != nil || best.Record == nil && !l.Unknown {
			best = l
		}
	}
	return best
}

// locateLocal looks in this node's folder, and then in the bucket.
func (s *Service) locateLocal(ctx context.Context, a peerop.LocateFileArgs) []peerop.FileLocation {
	id, found := room.ID{App: a.App, Room: a.Room}, []peerop.FileLocation{}
	at := func(node string, r files.Record) []peerop.FileLocation {
		record, _ := json.Marshal(r) // strings and numbers cannot fail
		return []peerop.FileLocation{{Node: node, Record: record}}
	}
	switch r, err := s.local.files.Intact(ctx, id, a.FileID); {
	case err == nil:
		return at(s.local.node, r)
	case !errors.Is(err, fs.ErrNotExist):
		damaged := errors.Is(err, files.ErrDamaged)
		found = append(found, peerop.FileLocation{Node: s.local.node, Damaged: damaged, Unknown: !damaged})
	case s.local.files.Has(ctx, a.App, a.FileID):
		found = append(found, peerop.FileLocation{Node: s.local.node})
	}
	if s.bucket != nil {
		if r, err := s.files.Record(ctx, "", id, a.FileID); err == nil {
			return at("", r)
		} else if wire.Code(err) != wire.CodeNotFound {
			found = append(found, peerop.FileLocation{Unknown: true})
		}
	}
	return found
}

// locateForPeer handles peerop.LocateFile. A node that asks has not found the file in the bucket
// itself, so it reads the bucket through this node. Only a site needs to be told of the bucket's outage.
func (s *Service) locateForPeer(ctx context.Context, p relay.Peer, a peerop.LocateFileArgs) ([]peerop.FileLocation, error) {
	found := s.locateLocal(ctx, a)
	if !s.cfg.Cluster.BeyondUplink(p.Node) {
		found = slices.DeleteFunc(found, func(l peerop.FileLocation) bool { return l.Node == "" && l.Unknown })
	}
	for i := range found {
		found[i].Node = s.local.node
	}
	return found, nil
}

// explainAbsence returns the error for a file of which no store has offered a copy: unavailable if
// it may come back, and otherwise not_found.
func (s *Service) explainAbsence(ctx context.Context, id room.ID, file string, found []peerop.FileLocation) *wire.Error {
	var silent []string
	damaged, bucketDown := false, false
	for _, l := range found {
		if damaged = damaged || l.Damaged; l.Unknown && l.Node == "" {
			silent, bucketDown = append(silent, "the bucket"), true
		} else if l.Unknown {
			silent = append(silent, "node "+l.Node)
		}
	}
	slices.Sort(silent)
	ref, _ := s.lookUp(ctx, fileRef{id.App, id.Room, file}) // after a failure it is not Known
	switch {
	case len(silent) > 0 && (damaged || bucketDown || ref.Seq > 0 || !ref.Known):
		return wire.Errorf(wire.CodeUnavailable, "file %s is unreachable: cannot read from %s, which may have it", file, strings.Join(silent, ", ")).After(time.Second)
	case damaged || ref.Stored:
		return wire.Errorf(wire.CodeNotFound, "file %s is lost: no intact copy remains; upload it again or restore it from a backup", file)
	case ref.Seq > 0:
		return wire.Errorf(wire.CodeNotFound, "room %q has no file %q, although a message refers to it: it is lost, or was never uploaded to this room", id.Room, file)
	}
	return errNoFile(id, file)
}
