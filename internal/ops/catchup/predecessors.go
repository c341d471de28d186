package catchup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/revokecheck"
)

const (
	// predecessorsFile is in the data folder until the replacement is complete.
	predecessorsFile    = "predecessors.json"
	predecessorsVersion = 1
	// gossipDelay is how long a new node waits to hear that a predecessor is still running.
	gossipDelay = 2 * time.Second
	// deathTimeout is longer than gossip takes to notice that a node has stopped.
	deathTimeout = 2 * time.Minute
	// revokeTimeout bounds one attempt to check and revoke a predecessor.
	revokeTimeout = 20 * time.Second
	// refusedRetryDelay spaces the checks of a predecessor that has the last copy of something.
	refusedRetryDelay = 5 * time.Second
)

type predecessorList struct {
	Version int      `json:"v"`
	Nodes   []string `json:"nodes"`
}

// SavePredecessors records admin.Enrolled.Predecessors in the data folder of a new node.
func SavePredecessors(dir string, nodes []string) error {
	if len(nodes) == 0 {
		return nil
	}
	text, _ := json.Marshal(predecessorList{predecessorsVersion, nodes}) // strings cannot fail
	return atomicfile.WriteSync(filepath.Join(dir, predecessorsFile), text)
}

func loadPredecessors(dir string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(dir, predecessorsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var list predecessorList
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err == nil && list.Version != predecessorsVersion {
		return nil, fmt.Errorf("its version is %d, and this release reads %d", list.Version, predecessorsVersion)
	}
	return list.Nodes, err
}

// retire revokes a predecessor. It returns when that node is revoked, removed or running, or ctx ends.
func (t *Tracker) retire(ctx context.Context, node string) {
	c := t.cfg.Cluster
	for len(c.Alive()) == 1 && ctx.Err() == nil {
		backoff.Sleep(ctx, pollInterval)
	}
	backoff.Sleep(ctx, gossipDelay)
	for warned, start := "", time.Now(); ctx.Err() == nil; {
		if _, member := c.State().Node(node); !member || c.State().IsRevoked(node) {
			return
		}
		seen, _ := c.View().Member(node)
		if c.Reachable(node) || seen.State.Here() && time.Since(start) > deathTimeout {
			t.cfg.Log.Warn("another running node advertises this node's address", "peer", node)
			return
		}
		delay := pollInterval
		if !seen.State.Here() {
			err := t.revoke(ctx, node)
			if err == nil {
				t.cfg.Log.Warn("audit: revoked the node whose address this node has taken", "peer", node)
				return
			}
			if delay = refusedRetryDelay; err.Error() != warned && ctx.Err() == nil {
				warned = err.Error()
				t.cfg.Log.Warn(`cannot replace the node that had this address yet; bring back its disk or the other missing nodes, or run "edge-node node revoke --force"`, "peer", node, "reason", err)
			}
		}
		backoff.Sleep(ctx, delay)
	}
}

// revoke revokes an offline node, unless its disk could still save a group or a file.
func (t *Tracker) revoke(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, revokeTimeout)
	defer cancel()
	c := t.cfg.Cluster
	for _, g := range c.AllGroups() {
		voters := g.Replicas().Voters
		up := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return !c.Reachable(v) })
		if slices.Contains(voters, node) && len(up) <= len(voters)/2 {
			return fmt.Errorf("group %d has no quorum without it", g.ID)
		}
	}
	found, err := revokecheck.Run(ctx, t.operator, node)
	if err != nil {
		return err
	}
	if found.Losses != "" {
		return errors.New(found.Losses)
	}
	for _, id := range found.Files.Unchecked {
		if slices.Contains(c.Replicas(id).Voters, node) {
			return fmt.Errorf("the attachments of group %d have not been counted", id)
		}
	}
	_, err = admin.RevokeNode.Call(ctx, t.operator, admin.ChangeNodeArgs{ID: rand.Text(), Node: node})
	return err
}
