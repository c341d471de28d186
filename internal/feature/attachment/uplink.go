package attachment

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// On each side of a site's uplink, one node is the gateway for a room's files. It fetches each part
// once, and all downloads and copies on its side read that transfer or its cache.

// uplinkTimeout limits a question about a room beyond an uplink.
const uplinkTimeout = 8 * time.Second

// A partRequest names a part of a file, and a copy from which to read it.
type partRequest struct {
	partKey
	Node      string   `json:"node"`
	Object    string   `json:"object"`
	Size      int      `json:"size"` // 0 for a thumbnail
	Uploaders []string `json:"uploaders"`
	Offset    int      `json:"offset"`
}

// keepKey marks the context of a read that fills the cache from this node's own copy.
type keepKey struct{}

// beyondUplink reports whether an uplink lies between this node and the voters of a room.
func (s *Service) beyondUplink(id room.ID) bool {
	return slices.ContainsFunc(s.likelyGroup(id).Replicas().Voters, s.cfg.Cluster.BeyondUplink)
}

// timeoutFor returns how long to wait for an answer about a room.
func (s *Service) timeoutFor(id room.ID, usual time.Duration) time.Duration {
	if s.beyondUplink(id) && !s.cfg.Router.RoomCutOff(id) {
		return uplinkTimeout
	}
	return usual
}

// hasGateways reports whether all nodes can send parts in pieces.
func (s *Service) hasGateways() bool { return s.cfg.Cluster.Supports(directory.LevelDerivedLists) }

// gateway returns the node on this side of an uplink that fetches the files of a room.
func (s *Service) gateway(id room.ID) string {
	c, nodes := s.cfg.Cluster, replicasOf(s.likelyGroup(id))
	if c.AtSite() {
		nodes = slices.Sorted(slices.Values(s.members()))
	}
	for _, node := range nodes {
		if !c.BeyondUplink(node) && c.Reachable(node) {
			return node
		}
	}
	return c.Node
}

// openPart is files.Config.OpenPart.
func (s *Service) openPart(ctx context.Context, node string, r files.Record, n int, object string) files.PartReader {
	if !s.hasGateways() || !s.cfg.Cluster.BeyondUplink(node) && ctx.Value(keepKey{}) == nil {
		return nil
	}
	req := partRequest{partKey: partKey{refOf(r), n}, Node: node, Object: object}
	if n >= 0 {
		req.Size = int(min(files.PartBytes, r.Size-int64(n)*files.PartBytes))
	}
	for _, u := range r.AllUploads() {
		req.Uploaders = append(req.Uploaders, u.User)
	}
	return s.startPart(req, s.gateway(req.id())).read
}

// startPart joins, resumes or starts the transfer of a part. It goes on when its readers leave.
func (s *Service) startPart(req partRequest, gateway string) *partTransfer {
	t, started := s.parts.join(req)
	if started {
		s.cfg.Tasks.Go(func() { s.parts.finish(req.partKey, t, s.loadPart(s.cfg.Tasks.Context(), req, gateway, t)) })
	}
	return t
}

// loadPart fills a transfer from the cheapest source.
func (s *Service) loadPart(ctx context.Context, req partRequest, gateway string, t *partTransfer) error {
	c, name := s.cfg.Cluster, t.file.object(req.Part)
	if sealed, ok := s.parts.get(ctx, name); ok {
		if data, err := s.cfg.Keys.DecryptData(req.App, name, sealed); err == nil && t.restore(data) {
			return nil
		}
		s.parts.disk.Drop(t.file.folder)
	}
	if gateway != c.Node {
		err := s.receivePart(ctx, gateway, req, t)
		if err == nil || errors.Is(err, files.ErrDamaged) || wire.Code(err) == wire.CodeUnavailable {
			return err
		}
		// The gateway is overloaded, or lacks the app's key.
	}
	if data, err := s.readOwnPart(ctx, req); err == nil {
		if t.fill(data); c.BeyondUplink(req.Node) {
			return nil
		}
	} else if err := s.receivePart(ctx, req.Node, req, t); err != nil {
		return err
	}
	if c.MayStoreHere(s.cfg.Router.LikelyGroup(req.id())) {
		if sealed, err := s.cfg.Keys.EncryptData(req.App, name, t.saved()); err == nil && s.parts.put(ctx, req.partKey, t.file, sealed) && c.AtSite() {
			s.cfg.Tasks.Go(func() { _, _ = s.lookUp(ctx, req.fileRef) }) // see referenceIndex.watch
		}
	}
	return nil
}

// readOwnPart reads a part from this node's folder or the bucket.
func (s *Service) readOwnPart(ctx context.Context, req partRequest) ([]byte, error) {
	for _, st := range s.stores {
		if st == s.bucket && !s.bucketUp() {
			continue
		}
		if data, err := st.files.OwnPart(ctx, req.id(), req.File, req.Part); err == nil && cmp.Or(req.Size, len(data)) == len(data) {
			return data, nil
		}
	}
	return nil, fs.ErrNotExist
}

// keepAtSite caches a file that a site is about to release because the cloud has it. After a failure,
// its first reader fetches it back.
func (s *Service) keepAtSite(ctx context.Context, r files.Record) {
	if !s.cfg.Cluster.AtSite() || !s.hasGateways() || r.Size > fileCache {
		return
	}
	ctx = context.WithValue(ctx, keepKey{}, true)
	for offset := int64(0); offset < r.Size; offset += files.PartBytes {
		if _, err := s.files.ReadRange(ctx, s.local.node, r, offset, files.PartBytes); err != nil {
			return
		}
	}
	if r.Thumb {
		_, _ = s.files.ReadThumbnail(ctx, s.local.node, r)
	}
}

// recheckCached drops a file from the cache unless a message still attaches it.
func (s *Service) recheckCached(ctx context.Context, ref fileRef) {
	if s.cfg.Cluster.AtSite() && s.parts.has(ref) {
		if found, err := s.lookUp(ctx, ref); err == nil && found.Known && found.Seq == 0 {
			s.parts.drop(ref)
		}
	}
}
