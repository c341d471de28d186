package usage

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/relay"
)

var quotaUsed = metric.New("quota_used_ratio", "Fraction of a quota that an app uses across the cluster; above 1, demand exceeds the quota.", "app", "quota")

var userRefusals = metric.New("user_limit_refusals_total", "Requests refused because of a daily limit of one user, or the reserve of an app's quota.")

var modelTokens = metric.New("model_tokens_total", "Tokens that this node sent to models (input) and received from them (output).", "direction")

var (
	functionCalls  = metric.New("metered_function_calls_total", "Runs of functions that this node metered.")
	functionSteps  = metric.New("metered_function_steps_total", "Computation steps of the functions that this node metered.")
	functionMemory = metric.New("metered_function_mib_milliseconds_total", "Memory multiplied by duration of the functions that this node metered.")
)

// AddRefusals adds the requests that each kind of quota has refused to totals.
func (m *Meter) AddRefusals(totals map[string]uint64) {
	totals["storage_quota"] += m.overStorage.Load()
	totals["daily_quota"] += m.overDaily.Load()
	totals["user_limits"] += m.users.refusals.Load()
}

// maxMetricApps limits the apps in metrics: the first ones by name that have a quota.
const maxMetricApps = 100

// Collect reports model tokens, functions, and how close the apps that are active on this node are to their quotas.
func (m *Meter) Collect(sink metric.Sink) {
	sink.Counter(modelTokens, m.inputTokens.Load(), "input")
	sink.Counter(modelTokens, m.outputTokens.Load(), "output")
	sink.Counter(functionCalls, m.functions.calls.Load())
	sink.Counter(functionSteps, m.functions.steps.Load())
	sink.Counter(functionMemory, m.functions.mibMs.Load())
	sink.Counter(userRefusals, m.users.refusals.Load())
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
		} {
			if limit := *admin.QuotaField(&app.Quota, name); limit > 0 {
				sink.Gauge(quotaUsed, used/float64(limit), app.Name, name)
			}
		}
		for _, q := range dailyQuotas {
			if limit := q.limit(app.Quota); limit > 0 {
				sink.Gauge(quotaUsed, float64(m.usedToday(app.Name, q))/float64(limit*q.scale), app.Name, q.name)
			}
		}
	}
}
