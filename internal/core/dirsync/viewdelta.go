package dirsync

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync/delta"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// maxSignatures limits the views that are remembered for each site node, as bases of deltas.
	maxSignatures = 3
	// maxConcurrentViews leaves CPU for chat when a change wakes the requests of all sites.
	maxConcurrentViews = 2
)

// replaceVersion changes the version of a snapshot, which precedes all of its content.
func replaceVersion(snapshot []byte, from, to uint64) []byte {
	return bytes.Replace(snapshot, fmt.Appendf(nil, `"version":%d`, from), fmt.Appendf(nil, `"version":%d`, to), 1)
}

// contentOf returns a snapshot at version 0. Other apps' changes raise the version without reaching a site.
func contentOf(state *directory.State) []byte {
	snapshot, _ := state.Snapshot() // no type in it can fail
	return replaceVersion(snapshot, state.Version(), 0)
}

// contentDigest equals directory.State.Digest, without encoding the state again.
func contentDigest(content []byte) string {
	sum := sha256.Sum256(content)
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}

// servedViews holds the signatures of the views that site nodes have, most recently used last.
type servedViews struct {
	mu     sync.Mutex
	byNode map[string][]servedView

	turns sync.Map // a lock for each node, so that its requests cannot crowd out those of other sites
}

type servedView struct {
	digest    string
	signature *delta.Signature
}

// use returns the signature of a node's view, or nil. It stores fresh, if that is not nil.
func (s *servedViews) use(node, digest string, fresh *delta.Signature) *delta.Signature {
	s.mu.Lock()
	defer s.mu.Unlock()
	views := s.byNode[node]
	if i := slices.IndexFunc(views, func(v servedView) bool { return v.digest == digest }); i >= 0 {
		fresh = views[i].signature
		views = slices.Delete(views, i, i+1)
	}
	if fresh != nil {
		views = slices.Delete(views, 0, max(0, len(views)+1-maxSignatures))
		s.byNode[node] = append(views, servedView{digest, fresh})
	}
	return fresh
}

// prune forgets the nodes that have left the cluster.
func (s *servedViews) prune(state *directory.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byNode, func(node string, _ []servedView) bool {
		_, exists := state.Node(node)
		return !exists || state.IsRevoked(node)
	})
}

// encodeView returns the response that takes a site node from its directory to current.
func (d *Directory) encodeView(current cluster.Copy, node string, a peerop.SiteDirectoryArgs) (peerop.SiteView, error) {
	turn, _ := d.served.turns.LoadOrStore(node, make(chan struct{}, 1))
	turn.(chan struct{}) <- struct{}{}
	defer func() { <-turn.(chan struct{}) }()
	d.encoding <- struct{}{}
	defer func() { <-d.encoding }()
	result := peerop.SiteView{Epoch: current.Epoch, Seq: current.Seq}
	view, err := viewFor(current.State, node)
	if err != nil {
		return result, err
	}
	content := contentOf(view)
	digest, base := contentDigest(content), d.served.use(node, a.Digest, nil)
	if d.served.use(node, digest, nil) == nil {
		d.served.use(node, digest, delta.Sign(content))
	}
	switch {
	case digest == a.Digest:
	case a.Delta && base != nil:
		result.Delta, result.Digest, result.Version = base.Diff(content), digest, view.Version()
	default:
		result.State = replaceVersion(content, 0, view.Version())
	}
	return result, nil
}

// applyDelta returns the snapshot that a response's delta makes of base.
func applyDelta(base *directory.State, view peerop.SiteView) ([]byte, error) {
	content, err := delta.Apply(contentOf(base), view.Delta, wire.NodeFrame)
	if err == nil && contentDigest(content) != view.Digest {
		err = errors.New("the result has another digest")
	}
	return replaceVersion(content, 0, view.Version), err
}
