package status

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Check is the consistency check of one component.
type Check struct {
	Name string
	Run  func() error
}

// Check verifies the in-memory invariants of all components. An error indicates a bug,
// and names each component with its violation. It is cheap enough for a node in service.
func (r *Reporter) Check() error {
	select {
	case <-r.cfg.Ready:
	default:
		return nil // nothing runs yet
	}
	var errs []error
	for _, check := range r.cfg.Checks {
		if err := check.Run(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", check.Name, err))
		}
	}
	return errors.Join(errs...)
}

// checkSelf returns the result of Check as a list of one row.
func (r *Reporter) checkSelf(ctx context.Context) []admin.CheckInfo {
	result := admin.CheckInfo{Node: r.cluster.Node, Answers: true, Problems: []string{}}
	if err := r.Check(); err != nil {
		r.cfg.Log.Error("the node's state is inconsistent; this is a bug, please report it", "err", err)
		result.Problems = strings.Split(err.Error(), "\n")
	}
	if r.cfg.Warnings != nil {
		result.Warnings = r.cfg.Warnings(ctx)
	}
	return []admin.CheckInfo{result}
}

// checkCluster checks every node that should be running. Unlike query.Gather, it also
// reports those that do not answer.
func (r *Reporter) checkCluster(ctx context.Context, _ relay.Peer, _ admin.NoArgs) ([]admin.CheckInfo, error) {
	results := r.checkSelf(ctx)
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, m := range r.cluster.View().Members {
		if m.ID == r.cluster.Node || m.State == mesh.Left || r.cluster.State().IsRevoked(m.ID) {
			continue
		}
		calls.Go(func() {
			rows, err := query.Call(ctx, r.cfg.Registry, m.ID, peerop.Check, admin.NoArgs{})
			result := admin.CheckInfo{Node: m.ID, Older: wire.Code(err) == wire.CodeNotFound, Problems: []string{}}
			if len(rows) == 1 {
				result = rows[0]
			}
			mu.Lock()
			defer mu.Unlock()
			results = append(results, result)
		})
	}
	calls.Wait()
	slices.SortFunc(results, func(a, b admin.CheckInfo) int { return strings.Compare(a.Node, b.Node) })
	return query.Fit(results), nil
}
