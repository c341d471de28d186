package operations_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestNodesRememberLastBackup(t *testing.T) {
	const metric = "starling_last_backup_timestamp_seconds"
	simcluster.WithSiteCopy(t, 0, func(t *testing.T, w *simcluster.HomesWorld) {
		if got := simcluster.Value(t, simcluster.Scrape(w.Nodes["fra-2"].Node), metric); got != 0 {
			t.Errorf("before any backup, the time is %v", got)
		}
		ended := time.Now()
		nodes, err := simcluster.OperateOn(w.World, "fra-1", admin.RecordBackup, admin.NoArgs{})
		if err != nil || !slices.Equal(nodes, []string{"fra-1", "fra-2"}) {
			t.Errorf("recorded on %v: %v", nodes, err)
		}
		w.Stop("fra-2")
		time.Sleep(10 * time.Second)
		w.Start("fra-2")
		time.Sleep(10 * time.Second)
		if got := time.Unix(int64(simcluster.Value(t, simcluster.Scrape(w.Nodes["fra-2"].Node), metric)), 0); got.Sub(ended).Abs() > 2*time.Second {
			t.Errorf("after a restart, the time is %v, want %v", got, ended)
		}
		if strings.Contains(simcluster.Scrape(w.Nodes[simcluster.PlantBox].Node), metric) {
			t.Error("the site has the metric, so its Prometheus job would alert")
		}
	})
}
