package recovery

import (
	"context"
	"encoding/binary"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// The time of the last backup is a node-local record: lastBackupVersion and Unix seconds. In the
// directory, it would cost every site traffic. Alerts take the maximum over all nodes.
const (
	lastBackupKey     = "B"
	lastBackupVersion = 1
)

var metricLastBackup = metric.New("last_backup_timestamp_seconds",
	"End of the last complete backup of all apps while this node was online; 0 if there was none. Absent at sites.")

// Open loads the time of the last backup.
func (s *Service) Open() error {
	value, err := s.cfg.Replicas.Host().Note([]byte(lastBackupKey))
	if len(value) == 9 && value[0] == lastBackupVersion {
		s.lastBackup.Store(binary.BigEndian.Uint64(value[1:]))
	}
	return err
}

// Collect reports the time of the last backup.
func (s *Service) Collect(out metric.Sink) {
	if !s.cfg.Cluster.AtSite() {
		out.Gauge(metricLastBackup, float64(s.lastBackup.Load()))
	}
}

// recordBackup handles admin.RecordBackup.
func (s *Service) recordBackup(ctx context.Context, _ relay.Peer, a admin.NoArgs) ([]string, error) {
	nodes := query.Gather(ctx, s.cfg.Registry, peerop.RecordBackup, a)
	if len(nodes) == 0 {
		return nil, wire.Errorf(wire.CodeUnavailable, "no node could store the time of the backup")
	}
	return nodes, nil
}

// recordBackupLocally handles peerop.RecordBackup.
func (s *Service) recordBackupLocally(context.Context, relay.Peer, admin.NoArgs) ([]string, error) {
	now := uint64(s.cfg.Cluster.Now().Unix())
	value := binary.BigEndian.AppendUint64([]byte{lastBackupVersion}, now)
	if err := s.cfg.Replicas.Host().Keep(consensus.Note{Key: []byte(lastBackupKey), Value: value}); err != nil {
		return nil, err
	}
	s.lastBackup.Store(now)
	return []string{s.cfg.Cluster.Node}, nil
}
