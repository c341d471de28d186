package deploy

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// The limits of the uploads in one node's memory.
const (
	uploadIdleTimeout  = 2 * time.Minute
	maxAppUploads      = 64
	maxAppUploadBytes  = 48 << 20
	maxNodeUploadBytes = 192 << 20
)

// uploads holds the files that are on their way to a deployment. The zero value is ready to use.
type uploads struct {
	mu  sync.Mutex
	all []*upload // oldest first
}

type upload struct {
	id, app string
	size    int
	data    []byte
	// deployed uploads remain only for retries, so they give way to new ones.
	deployed bool
	expiry   *time.Timer
}

func noUpload(id string) error {
	return wire.Errorf(wire.CodeNotFound, "upload %.80q has expired, or its node has stopped: upload the file again", id)
}

// holder returns the node that has an upload. That is the node that received its first
// chunk, because a load balancer may send each request elsewhere.
func (s *Service) holder(id string) (string, error) {
	node, _, _ := strings.Cut(id, "/")
	switch {
	case id == "" || node == s.cfg.Cluster.Node:
		return s.cfg.Cluster.Node, nil
	case slices.Contains(s.cfg.Cluster.Alive(), node):
		return node, nil
	}
	return "", noUpload(id)
}

// upload handles admin.UploadFunction.
func (s *Service) upload(ctx context.Context, p relay.Peer, a admin.UploadFunctionArgs) (admin.FunctionUpload, error) {
	if err := s.checkDeployer(p, a.App); err != nil {
		return admin.FunctionUpload{}, err
	}
	node, err := s.holder(a.Chunk.Upload)
	if err != nil {
		return admin.FunctionUpload{}, err
	}
	return query.Call(ctx, s.cfg.Registry, node, peerop.UploadFunction, a)
}

// uploadHere handles peerop.UploadFunction.
func (s *Service) uploadHere(_ context.Context, _ relay.Peer, a admin.UploadFunctionArgs) (admin.FunctionUpload, error) {
	return s.uploads.receive(s.cfg.Cluster.Node, a.App, a.Chunk)
}

func (us *uploads) receive(node, app string, c admin.FunctionChunk) (_ admin.FunctionUpload, err error) {
	us.mu.Lock()
	defer us.mu.Unlock()
	var u *upload
	if c.Upload == "" {
		u, err = us.begin(node, app, c)
	} else {
		u, err = us.find(app, c.Upload)
	}
	switch end := c.Offset + len(c.Data); {
	case err != nil:
		return admin.FunctionUpload{}, err
	case c.Offset < 0 || c.Offset > len(u.data):
		return admin.FunctionUpload{}, badRequest("the chunk starts at byte %d, but the upload continues at byte %d", c.Offset, len(u.data))
	case end > u.size:
		return admin.FunctionUpload{}, badRequest("the chunk ends at byte %d, but the file has %d bytes", end, u.size)
	case !bytes.HasPrefix(c.Data, u.data[c.Offset:min(end, len(u.data))]):
		return admin.FunctionUpload{}, wire.Errorf(wire.CodeConflict, "the chunk at byte %d differs from what was uploaded there before", c.Offset)
	case end > len(u.data):
		u.data = append(u.data, c.Data[len(u.data)-c.Offset:]...)
	}
	return admin.FunctionUpload{ID: u.id, Received: len(u.data)}, nil
}

// begin adds an empty upload for a first chunk. The caller holds us.mu.
func (us *uploads) begin(node, app string, first admin.FunctionChunk) (*upload, error) {
	switch {
	case first.Size > admin.MaxFunctionBytes:
		return nil, wire.TooLarge("the function's file", uint64(first.Size), admin.MaxFunctionBytes)
	case first.Offset != 0:
		return nil, badRequest("the chunk at byte %d needs the ID of its upload", first.Offset)
	case first.Size < max(1, len(first.Data)):
		return nil, badRequest("invalid size %d: the first chunk must give the size of the whole file", first.Size)
	}
	for !us.hasRoom(app, first.Size) {
		i := slices.IndexFunc(us.all, func(u *upload) bool { return u.deployed })
		if i < 0 {
			return nil, wire.Errorf(wire.CodeTooMany, "too many unfinished uploads on this node: an app may have %d with %d MiB together, all apps %d MiB, and each expires after %v",
				maxAppUploads, maxAppUploadBytes>>20, maxNodeUploadBytes>>20, uploadIdleTimeout)
		}
		us.remove(us.all[i])
	}
	u := &upload{id: node + "/" + rand.Text(), app: app, size: first.Size, data: make([]byte, 0, first.Size)}
	u.expiry = time.AfterFunc(uploadIdleTimeout, func() {
		us.mu.Lock()
		defer us.mu.Unlock()
		us.remove(u)
	})
	us.all = append(us.all, u)
	return u, nil
}

func (us *uploads) hasRoom(app string, size int) bool {
	count, appBytes, nodeBytes := 1, size, size
	for _, u := range us.all {
		if nodeBytes += u.size; u.app == app {
			count, appBytes = count+1, appBytes+u.size
		}
	}
	return count <= maxAppUploads && appBytes <= maxAppUploadBytes && nodeBytes <= maxNodeUploadBytes
}

func (us *uploads) remove(u *upload) {
	u.expiry.Stop()
	us.all = slices.DeleteFunc(us.all, func(other *upload) bool { return other == u })
}

// find returns an upload and postpones its expiry. The caller holds us.mu.
func (us *uploads) find(app, id string) (*upload, error) {
	i := slices.IndexFunc(us.all, func(u *upload) bool { return u.id == id && u.app == app })
	if i < 0 {
		return nil, noUpload(id)
	}
	us.all[i].expiry.Reset(uploadIdleTimeout)
	return us.all[i], nil
}

// file returns a complete upload for a deployment.
func (us *uploads) file(app, id string) ([]byte, error) {
	us.mu.Lock()
	defer us.mu.Unlock()
	u, err := us.find(app, id)
	if err != nil {
		return nil, err
	}
	if len(u.data) < u.size {
		return nil, badRequest("upload %q is incomplete: it has %d of %d bytes", id, len(u.data), u.size)
	}
	u.deployed = true
	return u.data, nil
}

func (us *uploads) clear() {
	us.mu.Lock()
	defer us.mu.Unlock()
	for len(us.all) > 0 {
		us.remove(us.all[0])
	}
}
