package mesh

import (
	"maps"
	"time"
)

const (
	// A view costs time per member, here and for all its users. With more than batchAbove members,
	// the changes of site nodes are therefore collected for batchPerMember per member.
	batchAbove, batchPerMember = 64, 500 * time.Microsecond
	// siteRTTInterval is the least age of a view that a site's new round-trip time replaces.
	siteRTTInterval = 30 * time.Second
)

// A coreView lists the linked ordinary nodes. Unlike a View, it does not change with sites or with
// round-trip times, so each uplink can watch it.
type coreView struct {
	nodes map[string]coreNode
	self  [2]uint8 // this node's state and disk level
	next  chan struct{}
}

type coreNode struct {
	link   *link
	record string // see appendMember
}

// publishCore replaces the coreView if it has changed. The caller holds mu.
func (t *table) publishCore() {
	self := t.all[t.self]
	v := &coreView{nodes: map[string]coreNode{}, self: [2]uint8{uint8(self.State), self.DiskLevel}, next: make(chan struct{})}
	for id, l := range t.link {
		if l.site {
			continue
		}
		if e := t.all[id]; e != nil && e.meta.instance != 0 && !e.unverified {
			v.nodes[id] = coreNode{l, string(e.appendRecord(nil))}
		}
	}
	if old := t.core.Load(); old == nil {
		t.core.Store(v)
	} else if old.self != v.self || !maps.Equal(old.nodes, v.nodes) {
		t.core.Store(v)
		close(old.next)
	}
}

// publishFor publishes a change of a link or of its node. The caller holds mu.
func (t *table) publishFor(l *link) {
	switch {
	case !l.site || len(t.all) <= batchAbove || t.all[t.self].Site:
		t.publish()
	case t.batch == nil:
		t.batch = time.AfterFunc(time.Duration(len(t.all))*batchPerMember, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.publish()
		})
	}
}

// linkChange is closed when the link to one node comes up or goes down.
type linkChange struct {
	done    chan struct{}
	waiters int
}

// watch returns the link to a node or nil, and a channel that is closed when that changes. The
// caller must call stop.
func (t *table) watch(id string) (_ *link, changed <-chan struct{}, stop func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.watched[id]
	if c == nil {
		c = &linkChange{done: make(chan struct{})}
		t.watched[id] = c
	}
	c.waiters++
	return t.link[id], c.done, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if c.waiters--; c.waiters == 0 && t.watched[id] == c {
			delete(t.watched, id)
		}
	}
}

// linkChanged publishes that l is up or down. The caller holds mu.
func (t *table) linkChanged(l *link) {
	t.publishFor(l)
	if c := t.watched[l.node]; c != nil {
		close(c.done)
		delete(t.watched, l.node)
	}
}
