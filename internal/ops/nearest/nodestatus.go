package nearest

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/wire"
)

// statusOf returns a node's status, or nil. It retries briefly, because a call can fail while a link is new.
func (s *Service) statusOf(ctx context.Context, node string) (status *admin.NodeHere) {
	_ = retry.Policy{Delay: 50 * time.Millisecond, MaxDelay: time.Second, Timeout: query.GatherTimeout}.Do(ctx, func() error {
		if status = query.NodeStatus(ctx, s.cfg.Registry, node); status == nil {
			return wire.Errorf(wire.CodeUnavailable, "node %q did not report its status", node)
		}
		return nil
	})
	return status
}
