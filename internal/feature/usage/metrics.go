package usage

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/relay"
)

var quotaUsed = metric.New("quota_used_ratio", "Fraction of a quota that an app uses across the cluster; above 1, demand exceeds the quota.", "app", "quota")

var modelTokens = metric.New("model_tokens_total", "Tokens that this node sent to models (input) and received from them (output).", "direction")

// maxMetricApps limits the apps in metrics: the first ones by name that have a quota.
const maxMetricApps = 100

// Collect reports model tokens, and how close the apps that are active on this node are to their quotas.
func (m *Meter) Collect(sink metric.Sink) {
	sink.Counter(modelTokens, m.inputTokens.Load(), "input")
	sink.Counter(modelTokens, m.outputTokens.Load(), "output")
	apps := 0
	for _, app := range m.cfg.Cluster.State().Apps() {
		total, ok := m.quotas.totalDemand(app.Name)
		if !ok || app.Quota == (directory.Quota{}) {
			continue
		}
		if apps++; apps > maxMetricApps {
			return
		}
		for name, used := range map[string]float64{
			relay.QuotaConnections: float64(total.Open),
			relay.QuotaSends:       total.Sends,
			relay.QuotaEgress:      total.Egress,
			relay.QuotaStored:      float64(total.Stored),
			relay.QuotaFiles:       float64(total.Files),
			relay.QuotaTokens:      float64(m.tokensToday(app.Name)),
		} {
			if limit := *admin.QuotaField(&app.Quota, name); limit > 0 {
				sink.Gauge(quotaUsed, used/float64(limit), app.Name, name)
			}
		}
	}
}
