package health

import (
	"math"
	"slices"

	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
)

var (
	metricFullIn    = metric.New("disk_full_in_seconds", "Predicted time until the disk of the data folder is full; +Inf unless that is within 7 days.")
	metricSync      = metric.New("disk_sync_recent_seconds", "Median duration of recent durable writes; 0 if there were too few.")
	metricRecentRTT = metric.New("link_rtt_recent_seconds", "Lowest smoothed round-trip time of a link in the last minute; 0 for a new link.", "peer")
	metricUsualRTT  = metric.New("link_rtt_usual_seconds", "Usual round-trip time of a link, over up to 7 days; 0 for a new link.", "peer")
	metricAnomaly   = metric.New("anomaly", "1 while a signal of the node or the load of its region is far outside its usual range.", "scope", "series")
	metricAvoided   = metric.New("leadership_avoided", "1 while shift_leaders keeps leadership off this node.")
)

// Collect reports the measurements behind the predictive findings. The alerts compare them between nodes.
func (s *Service) Collect(out metric.Sink) {
	disk, fullIn := s.history.disk(), math.Inf(1)
	if disk.FullIn > 0 {
		fullIn = disk.FullIn.Seconds()
	}
	out.Gauge(metricFullIn, fullIn)
	out.Gauge(metricSync, disk.Sync.Seconds())
	for _, l := range s.links() {
		out.Gauge(metricRecentRTT, l.RTT.Seconds(), l.Peer)
		out.Gauge(metricUsualRTT, l.UsualRTT.Seconds(), l.Peer)
	}
	s.collectLags(out)
	current := s.anomalies()
	for scope, floors := range map[string]map[string]float64{"node": anomalyFloors, "region": loadFloors} {
		for series := range floors {
			out.Bool(metricAnomaly, slices.ContainsFunc(current, func(a peerop.Anomaly) bool { return a.Series == series }), scope, series)
		}
	}
	avoided, _ := s.cfg.Avoided()
	out.Bool(metricAvoided, avoided == s.cfg.Cluster.Node)
}
