package erase

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// Sealed says what became of the texts of an app.
type Sealed struct {
	// Events were sealed anew, and Unread could not be, for the reason Why.
	Events int    `json:"events"`
	Unread int    `json:"unread"`
	Why    string `json:"why,omitempty"`
	// Remaining lists, by node, the other reasons for which older keys may still be needed.
	Remaining map[string]string `json:"remaining,omitempty"`
	Left
}

// Seal has all that was said in an app be under its newest key, and then removes from all disks what
// it was before.
func Seal(ctx context.Context, m Mesh, app string) (all Sealed, err error) {
	// This comes first, so that no node writes with an older key behind the scan of the rooms.
	all.Remaining = map[string]string{}
	nodes := &nodeReencryption{mesh: m, app: app, began: time.Now(), remaining: all.Remaining}
	nodes.poll(ctx, admin.ReencryptNodesArgs{App: app})
	var done []group
	for seen := map[uint32]bool{}; ; {
		groups, err := newGroupsOf(ctx, m, app, seen)
		if err != nil {
			return all, err
		}
		if len(groups) == 0 {
			if !nodes.wait(ctx) {
				return all, all.complete()
			}
			err = all.scrub(ctx, m, app, done)
			return all, cmp.Or(err, all.complete())
		}
		if groups, err = all.reencrypt(ctx, m, app, groups); err != nil {
			return all, err
		}
		done = append(done, groups...)
	}
}

// reencrypt goes through groups, and returns those that have answered.
func (all *Sealed) reencrypt(ctx context.Context, m Mesh, app string, groups []group) ([]group, error) {
	return all.each(groups, func(g group) error {
		for after, more := "", true; more; more = after != "" {
			is, err := ask(ctx, m, admin.Reencrypt, admin.ReencryptArgs{App: app, Group: g.ID, After: after})
			if err != nil {
				return err
			}
			after = is.After
			all.Events += int(is.Events)
			all.Unread += is.Unread
			all.Why = max(all.Why, is.Why)
		}
		return nil
	})
}

// nodeReencryption follows the re-encryption of the data outside the rooms.
type nodeReencryption struct {
	mesh      Mesh
	app, key  string
	began     time.Time
	running   []string
	remaining map[string]string
}

func (n *nodeReencryption) poll(ctx context.Context, args admin.ReencryptNodesArgs) {
	nodes, err := ask(ctx, n.mesh, admin.ReencryptNodes, args)
	if err != nil && ctx.Err() != nil && len(n.running) > 0 {
		return
	}
	if n.running = nil; err != nil {
		n.remaining["*"] = "cannot be checked: " + err.Error()
	}
	for _, node := range nodes {
		if n.key = cmp.Or(n.key, node.Key); node.Key != "" && node.Key != n.key {
			node.Problems = append(node.Problems, fmt.Sprintf("encrypts with key %s, but key %s is in use too", node.Key, n.key))
		}
		if len(node.Problems) > 0 {
			n.remaining[node.Node] = strings.Join(node.Problems, "; ")
		}
		if node.Running {
			n.running = append(n.running, node.Node)
		}
	}
}

// wait reports whether all nodes have stopped working before ctx ends.
func (n *nodeReencryption) wait(ctx context.Context) bool {
	for {
		last := len(n.running) == 0
		n.poll(ctx, admin.ReencryptNodesArgs{App: n.app, ElapsedMs: time.Since(n.began).Milliseconds() + 1, Last: last})
		if last && len(n.running) == 0 {
			return true
		}
		if len(n.running) > 0 && !pause(ctx) {
			for _, node := range n.running {
				n.remaining[node] = "is still re-encrypting; allow more time with --within"
			}
			return false
		}
	}
}
