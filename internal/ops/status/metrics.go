package status

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/starling-im/starling/internal/metric"
)

var (
	metricInfo                  = metric.New("info", "Node identity and version, as labels; always 1.", "node", "region", "version")
	metricReady                 = metric.New("ready", "1 if the node has the directory and is not draining.")
	metricDraining              = metric.New("draining", "1 if the node is draining.")
	metricSessionUnsentMaxBytes = metric.New("session_unsent_max_bytes", "Largest number of bytes ever queued for one client.")
	metricTailBytes             = metric.New("tail_bytes", "Memory used by the cache of recent events of subscribed rooms.")
	metricClock                 = metric.New("clock_seconds", "The node's clock, in Unix time.")
	metricReplicas              = metric.New("replicas", "Replicas of groups on this node, by state.", "state")
	metricGroups                = metric.New("groups", "Groups in the cluster, as known to this node, except those across the uplink of a site.")
	metricDiskFreeBytes         = metric.New("disk_free_bytes", "Free space on the disk of the data folder.")
	metricDiskSizeBytes         = metric.New("disk_size_bytes", "Total size of the disk of the data folder.")
	metricDiskWrite             = metric.New("disk_write_seconds", "Duration of durable disk writes.")
)

// maxConcurrentScrapes limits the metrics requests that one handler serves at a time.
const maxConcurrentScrapes = 4

// MetricsHandler returns a handler for GET /metrics. It reads all values on each request.
// docs/reference/metrics.md lists them, with the same help texts.
func (r *Reporter) MetricsHandler() http.Handler {
	own := []func(metric.Sink){r.collectNode, r.collectStorage, r.collectMembers, r.collectTraffic, r.collectSessions, r.collectSends, r.collectRelay}
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		metric.Collector(append(own, r.cfg.Collectors...)...),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxConcurrentScrapes})
}

func (r *Reporter) collectNode(out metric.Sink) {
	stats := r.Stats()
	out.Gauge(metricInfo, 1, r.cluster.Node, r.cluster.Region, r.cluster.Version)
	out.Bool(metricReady, stats.Ready)
	out.Bool(metricDraining, stats.Draining)
	out.Gauge(metricSessionUnsentMaxBytes, float64(stats.MaxUnsentBytes))
	out.Gauge(metricTailBytes, float64(stats.TailBytes))
	out.Gauge(metricClock, float64(time.Now().UnixMilli())/1000)
}

// collectStorage reports the local replicas and their disk.
func (r *Reporter) collectStorage(out metric.Sink) {
	host := r.cfg.Replicas.Host()
	states := map[string]int{"leader": 0, "follower": 0, "candidate": 0, "stalled": 0, "shutdown": 0}
	for _, s := range host.Status() {
		states[s.State]++
	}
	for state, n := range states {
		out.Gauge(metricReplicas, float64(n), state)
	}
	out.Gauge(metricGroups, float64(r.nearGroups()))
	disk := host.Disk()
	if disk.Size > 0 {
		out.Gauge(metricDiskFreeBytes, float64(disk.Free))
		out.Gauge(metricDiskSizeBytes, float64(disk.Size))
	}
	out.Histogram(metricDiskWrite, disk.Writes, r.cluster.Started)
}

// nearGroups counts the groups whose leader should be on this side of all uplinks. The alert for
// missing leaders compares it with the leaders that Prometheus can reach.
func (r *Reporter) nearGroups() (n int) {
	for _, g := range r.cluster.AllGroups() {
		if leader := g.Replicas().Voters[0]; !r.cluster.BeyondUplink(leader) || r.cluster.State().IsRevoked(leader) {
			n++
		}
	}
	return n
}
