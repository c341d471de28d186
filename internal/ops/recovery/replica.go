package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// exportReplica handles admin.ExportReplica. A snapshot has only applied entries, so the best replica
// is the one that has applied the most, whatever the length of its log.
func (s *Service) exportReplica(ctx context.Context, _ relay.Peer, a admin.ExportReplicaArgs) (admin.ReplicaExport, error) {
	if a.Group == 0 {
		return admin.ReplicaExport{}, errDirectoryGroup
	}
	if a.DryRun {
		return admin.ReplicaExport{Site: s.cfg.Router.OfflineSite(a.Group)}, nil
	}
	replicas := slices.DeleteFunc(query.Gather(ctx, s.cfg.Registry, peerop.Survivors, peerop.SurvivorsArgs{Group: a.Group}), peerop.Blank)
	slices.SortStableFunc(replicas, func(x, y admin.Survivor) int {
		return cmp.Or(cmp.Compare(y.Epoch, x.Epoch), cmp.Compare(y.Applied, x.Applied))
	})
	reason := "none is reachable"
	for _, r := range replicas {
		name, err := query.Call(ctx, s.cfg.Registry, r.Node, peerop.ExportReplica, a)
		if err == nil {
			export := admin.ReplicaExport{Copy: name, Node: r.Node, LastChange: r.LastCommand}
			if r.Filled && !r.Installing {
				export.Site = s.cfg.Router.OfflineSite(a.Group)
			}
			return export, nil
		}
		reason = r.Node + ": " + err.Error()
	}
	return admin.ReplicaExport{}, wire.Errorf(wire.CodeConflict, "group %d has neither a leader nor a readable replica: %s", a.Group, reason)
}

// exportLocalReplica handles peerop.ExportReplica.
func (s *Service) exportLocalReplica(_ context.Context, _ relay.Peer, a admin.ExportReplicaArgs) (string, error) {
	if err := s.cfg.Replicas.Read(a.Group, func(consensus.Reader) {}); err != nil { // it may have lost data
		return "", err
	}
	name := s.cfg.Cluster.Node + "/" + rand.Text()
	return name, s.openExport(name, a.Group)
}
