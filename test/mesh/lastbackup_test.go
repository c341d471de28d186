package mesh_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
)

func TestNodesRememberLastBackup(t *testing.T) {
	const metric = "starling_last_backup_timestamp_seconds"
	withSiteCopy(t, 0, func(t *testing.T, w *homesWorld) {
		if got := value(t, scrape(w.nodes["fra-2"].node), metric); got != 0 {
			t.Errorf("before any backup, the time is %v", got)
		}
		ended := time.Now()
		nodes, err := operateOn(w.world, "fra-1", admin.RecordBackup, admin.NoArgs{})
		if err != nil || !slices.Equal(nodes, []string{"fra-1", "fra-2"}) {
			t.Errorf("recorded on %v: %v", nodes, err)
		}
		w.stop("fra-2")
		time.Sleep(10 * time.Second)
		w.start("fra-2")
		time.Sleep(10 * time.Second)
		if got := time.Unix(int64(value(t, scrape(w.nodes["fra-2"].node), metric)), 0); got.Sub(ended).Abs() > 2*time.Second {
			t.Errorf("after a restart, the time is %v, want %v", got, ended)
		}
		if strings.Contains(scrape(w.nodes[plantBox].node), metric) {
			t.Error("the site has the metric, so its Prometheus job would alert")
		}
	})
}
