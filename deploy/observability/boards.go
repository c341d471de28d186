package main

// What the dashboards show. What a figure is says docs/reference/metrics.md; units are those of Grafana.
var boards = []board{
	{name: "mesh", title: "Starling: cluster", rows: []row{
		{"Health", []panel{
			{"SLO burn rate", "none", []query{{"{{slo}}", `starling:slo_burn:1h{job="$job"}`}}},
			{"Alerts", "none", []query{{"{{alertname}}", `count by (alertname) (ALERTS{alertstate="firing", alertname=~"Starling.*", job=~"$job|"})`}}},
			{"Nodes", "none", []query{{"{{state}}", `max by (state) (starling_members{job="$job"}) > 0`}}},
			{"Unhealthy groups", "none", []query{
				{"no leader", `max(starling_groups{job="$job"}) - sum(starling_replicas{job="$job", state="leader"})`},
				{"under-replicated", `sum(starling_groups_lacking{job="$job"})`},
			}},
			{"Sends by outcome", "ops", []query{{"{{outcome}}", `sum by (outcome) (rate(starling_sends_ended_total{job="$job"}[$__rate_interval]))`}}},
			{"Rejected sends", "ops", []query{{"{{code}}", `sum by (code) (rate(starling_sends_refused_total{job="$job"}[$__rate_interval])) > 0`}}},
		}},
		{"Latency", []panel{
			{"Average latency", "s", []query{
				{"ack", `sum(rate(starling_ack_seconds_sum{job="$job"}[$__rate_interval])) / sum(rate(starling_ack_seconds_count{job="$job"}[$__rate_interval]))`},
				{"delivery to the subscriber's node", `sum(rate(starling_relay_lag_seconds_sum{job="$job"}[$__rate_interval])) / sum(rate(starling_relay_lag_seconds_count{job="$job"}[$__rate_interval]))`},
			}},
			{"Slow acks", "percentunit", []query{
				{"over 62 ms", `1 - sum(rate(starling_ack_seconds_bucket{job="$job", le="0.0625"}[$__rate_interval])) / sum(rate(starling_ack_seconds_count{job="$job"}[$__rate_interval]))`},
				{"over 0.5 s", `1 - sum(rate(starling_ack_seconds_bucket{job="$job", le="0.5"}[$__rate_interval])) / sum(rate(starling_ack_seconds_count{job="$job"}[$__rate_interval]))`},
			}},
			{"Sends to a room in their region", "percentunit", []query{{"{{region}}", `sum by (region) (rate(starling_region_sends_total{job="$job", room="local"}[$__rate_interval])) / sum by (region) (rate(starling_region_sends_total{job="$job"}[$__rate_interval]))`}}},
			{"Average durable write time", "s", []query{{"{{instance}}", `rate(starling_disk_write_seconds_sum{job="$job"}[$__rate_interval]) / rate(starling_disk_write_seconds_count{job="$job"}[$__rate_interval])`}}},
		}},
		{"Scaling", []panel{
			{"Nodes per region", "none", []query{
				{"{{region}}: needed", `max by (region) (starling_needed_nodes{job="$job"})`},
				{"{{region}}: advised", `max by (region) (starling_advised_nodes{job="$job"})`},
				{"{{region}}: wanted", `max by (region) (starling_wanted_nodes{job="$job"})`},
			}},
			{"Sessions, and their forecast one lead time ahead", "none", []query{
				{"{{region}}", `max by (region) (starling_region_load{job="$job", series="sessions"})`},
				{"{{region}}: {{estimate}}", `max by (region, estimate) (starling_load_forecast{job="$job", series="sessions", estimate=~"median|q99"})`},
			}},
			{"Error of the session forecast", "none", []query{{"{{region}}: {{method}}", `max by (region, method) (starling_load_forecast_error{job="$job", series="sessions"})`}}},
		}},
		{"Links", []panel{
			{"Round-trip time", "s", []query{{"{{instance}} to {{peer}}", `starling_link_rtt_seconds{job="$job"}`}}},
			{"Packet loss", "percentunit", []query{{"{{instance}} to {{peer}}", `rate(starling_link_packets_lost_total{job="$job"}[$__rate_interval]) / rate(starling_link_packets_total{job="$job"}[$__rate_interval])`}}},
			{"Bytes by class", "Bps", []query{{"{{class}}", `sum by (class) (rate(starling_link_bytes_total{job="$job", direction="sent"}[$__rate_interval]))`}}},
		}},
	}},
	{name: "node", title: "Starling: node", ofNode: true, rows: []row{
		{"Clients", []panel{
			{"Sessions", "none", []query{{"{{transport}}", `starling_sessions{job="$job", instance="$instance"}`}}},
			{"Rejected clients", "ops", []query{{"{{code}}", `rate(starling_sessions_refused_total{job="$job", instance="$instance"}[$__rate_interval]) > 0`}}},
			{"Sessions closed by the node", "ops", []query{{"{{code}}", `rate(starling_sessions_ended_total{job="$job", instance="$instance"}[$__rate_interval]) > 0`}}},
			{"Sends in flight", "none", []query{{"sends", `starling_sends_open{job="$job", instance="$instance"}`}}},
			{"Average event queue time", "s", []query{{"wait", `rate(starling_relay_wait_seconds_sum{job="$job", instance="$instance"}[$__rate_interval]) / rate(starling_relay_wait_seconds_count{job="$job", instance="$instance"}[$__rate_interval])`}}},
			{"Rejected handshakes", "ops", []query{{"{{reason}}", `rate(starling_handshakes_refused_total{job="$job", instance="$instance"}[$__rate_interval])`}}},
		}},
		{"Resources", []panel{
			{"CPU cores", "none", []query{
				{"used", `rate(process_cpu_seconds_total{job="$job", instance="$instance"}[$__rate_interval])`},
				{"GOMAXPROCS (1 while quiet)", `go_sched_gomaxprocs_threads{job="$job", instance="$instance"}`},
			}},
			{"Memory", "bytes", []query{
				{"used", `process_resident_memory_bytes{job="$job", instance="$instance"}`},
				{"event cache", `starling_tail_bytes{job="$job", instance="$instance"}`},
				{"limit", `go_gc_gomemlimit_bytes{job="$job", instance="$instance"} < 1e15`},
			}},
			{"Disk", "bytes", []query{
				{"free", `starling_disk_free_bytes{job="$job", instance="$instance"}`},
				{"size", `starling_disk_size_bytes{job="$job", instance="$instance"}`},
			}},
			{"Durable writes over 62 ms", "percentunit", []query{{"writes", `1 - rate(starling_disk_write_seconds_bucket{job="$job", instance="$instance", le="0.0625"}[$__rate_interval]) / ignoring (le) rate(starling_disk_write_seconds_count{job="$job", instance="$instance"}[$__rate_interval])`}}},
			{"Replicas", "none", []query{{"{{state}}", `starling_replicas{job="$job", instance="$instance"}`}}},
			{"Time until certificate expiry", "s", []query{{"{{setting}}", `starling_certificate_left_seconds{job="$job", instance="$instance"}`}}},
		}},
	}},
	{name: "traffic", title: "Starling: rooms and apps", rows: []row{
		{"Rooms", []panel{
			{"Rooms with subscribers", "none", []query{{"{{instance}}", `starling_relay_topics{job="$job"}`}}},
			{"Subscribers", "none", []query{{"{{instance}}", `starling_relay_followers{job="$job"}`}}},
			{"Events sent to subscribers", "ops", []query{{"{{instance}}", `rate(starling_relay_events_total{job="$job"}[$__rate_interval])`}}},
			{"Bytes sent to subscribers", "Bps", []query{{"{{instance}}", `rate(starling_relay_bytes_total{job="$job"}[$__rate_interval])`}}},
			{"Event cache miss rate", "percentunit", []query{{"{{instance}}", `rate(starling_relay_tail_reads_total{job="$job", result="miss"}[$__rate_interval]) / ignoring (result) sum without (result) (rate(starling_relay_tail_reads_total{job="$job"}[$__rate_interval]))`}}},
			{"Dropped signals", "ops", []query{{"{{class}}: {{reason}}", `sum by (class, reason) (rate(starling_signals_dropped_total{job="$job"}[$__rate_interval])) > 0`}}},
		}},
		{"Apps", []panel{
			{"Quota usage", "percentunit", []query{{"{{app}}: {{quota}}", `max by (app, quota) (starling_quota_used_ratio{job="$job"})`}}},
			{"Hook requests", "ops", []query{{"{{outcome}}", `sum by (outcome) (rate(starling_hook_calls_total{job="$job"}[$__rate_interval]))`}}},
			{"Rooms with a webhook backlog", "none", []query{{"{{instance}}", `starling_hook_rooms{job="$job"}`}}},
			{"Pending sends", "none", []query{{"{{instance}}", `starling_pending_sends{job="$job"}`}}},
			{"Age of the oldest pending send", "s", []query{{"{{instance}}", `starling_pending_oldest_seconds{job="$job"}`}}},
			{"Age of identity provider keys", "s", []query{{"{{instance}}", `starling_key_set_oldest_seconds{job="$job"}`}}},
		}},
	}},
}
