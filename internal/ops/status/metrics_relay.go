package status

import (
	"time"

	"github.com/starling-im/starling/internal/metric"
)

var (
	metricSessions            = metric.New("sessions", "Connected clients, by transport.", "transport")
	metricSessionsLimit       = metric.New("sessions_limit", "Clients that the node allows if all use one transport.", "transport")
	metricSessionsOpened      = metric.New("sessions_opened_total", "Client sessions opened.")
	metricSessionsResumed     = metric.New("sessions_resumed_total", "Client sessions that resumed an earlier session.")
	metricSessionsRefused     = metric.New("sessions_refused_total", "Client sessions refused, by error code.", "code")
	metricSessionsEnded       = metric.New("sessions_ended_total", "Client sessions ended by the node, by error code.", "code")
	metricSendsOpen           = metric.New("sends_open", "Client sends waiting for a response.")
	metricSendsAdmitted       = metric.New("sends_admitted_total", "Client sends forwarded to the room's leader.")
	metricSendsRefused        = metric.New("sends_refused_total", "Client sends refused before they were forwarded, by error code.", "code")
	metricSendsEnded          = metric.New("sends_ended_total", "Forwarded sends that have completed, by outcome.", "outcome")
	metricAck                 = metric.New("ack_seconds", "Time from the arrival of a send at the client's node to its acknowledgement.")
	metricPendingSends        = metric.New("pending_sends", "Sends that the node has accepted but not yet committed.")
	metricPendingBytes        = metric.New("pending_bytes", "Disk space used by pending sends.")
	metricPendingOldest       = metric.New("pending_oldest_seconds", "Age of the oldest pending send; 0 if there are none.")
	metricPendingRefusals     = metric.New("pending_refusals", "Rejected pending sends whose senders have not been notified yet.")
	metricPendingAccepted     = metric.New("pending_accepted_total", "Sends that the node has accepted as pending.")
	metricPendingSettled      = metric.New("pending_settled_total", "Pending sends that have completed, by outcome.", "outcome")
	metricRelayTopics         = metric.New("relay_topics", "Rooms with subscribers on this node.")
	metricRelayFollowers      = metric.New("relay_followers", "Subscriptions of clients, of other nodes and of this node itself.")
	metricRelayHistoryReaders = metric.New("relay_history_readers", "Subscribers waiting for history that is not in memory.")
	metricRelayEvents         = metric.New("relay_events_total", "Events written to subscribers.")
	metricRelayEarlyCopies    = metric.New("relay_early_copies_total", "Messages shown to readers before their commit.")
	metricRelayWrites         = metric.New("relay_writes_total", "Writes to subscribers, each with one or more events.")
	metricRelayBytes          = metric.New("relay_bytes_total", "Bytes written to subscribers, before TLS.")
	metricRelayTailReads      = metric.New("relay_tail_reads_total", "Lookups in the cache of recent events, by result.", "result")
	metricRelayHistoryPages   = metric.New("relay_history_pages_total", "History pages read for subscribers; subscribers at nearby positions share a page.")
	metricRelayLag            = metric.New("relay_lag_seconds", "Age of events on arrival at a node that has subscribers to their room.")
	metricRelayWait           = metric.New("relay_wait_seconds", "Time that events waited for a delivery worker.")
	metricRelayTurn           = metric.New("relay_turn_seconds", "Duration of one delivery batch of up to 32 subscribers.")
	metricSignals             = metric.New("signals_total", "Signals sent to clients and signal aggregates sent to nodes.", "to")
	metricSignalsDropped      = metric.New("signals_dropped_total", "Signals that were dropped.", "class", "reason")
)

// collectSessions reports client connections.
func (r *Reporter) collectSessions(out metric.Sink) {
	stats := r.cfg.Door.Stats()
	out.Gauge(metricSessions, float64(stats.QUIC), "quic")
	out.Gauge(metricSessions, float64(stats.WebSocket), "websocket")
	out.Gauge(metricSessions, float64(stats.WebTransport), "webtransport")
	out.Gauge(metricSessions, float64(stats.ServerSentEvents), "sse")
	for transport, limit := range stats.Limits {
		out.Gauge(metricSessionsLimit, float64(limit), transport)
	}
	out.Counter(metricSessionsOpened, stats.Opened)
	out.Counter(metricSessionsResumed, stats.Resumed)
	out.CounterByLabel(metricSessionsRefused, stats.Refused)
	out.CounterByLabel(metricSessionsEnded, stats.Ended)
}

// collectSends reports what clients send, including sends that wait for an unreachable room.
func (r *Reporter) collectSends(out metric.Sink) {
	sends := r.cfg.Admission.Stats()
	out.Gauge(metricSendsOpen, float64(sends.Open))
	out.Counter(metricSendsAdmitted, sends.Admitted)
	out.CounterByLabel(metricSendsRefused, sends.Refused)
	out.Counter(metricSendsEnded, sends.Ended.Acked, "acked")
	out.Counter(metricSendsEnded, sends.Ended.Refused, "refused")
	out.Counter(metricSendsEnded, sends.Ended.Failed, "failed")
	out.Histogram(metricAck, sends.Acks, r.cluster.Started)

	queue := r.cfg.Pending().Stats()
	var age time.Duration
	if !queue.Oldest.IsZero() {
		age = time.Since(queue.Oldest)
	}
	out.Gauge(metricPendingSends, float64(queue.Sends))
	out.Gauge(metricPendingBytes, float64(queue.Bytes))
	out.Gauge(metricPendingOldest, age.Seconds())
	out.Gauge(metricPendingRefusals, float64(queue.Refusals))
	out.Counter(metricPendingAccepted, queue.Accepted)
	out.Counter(metricPendingSettled, queue.Committed, "committed")
	out.Counter(metricPendingSettled, queue.Refused, "refused")
}

// collectRelay reports the events and signals that go to subscribers.
func (r *Reporter) collectRelay(out metric.Sink) {
	hub := r.cfg.Hub.Stats()
	out.Gauge(metricRelayTopics, float64(hub.Topics))
	out.Gauge(metricRelayFollowers, float64(hub.Followers))
	out.Gauge(metricRelayHistoryReaders, float64(hub.Readers))
	out.Counter(metricRelayEvents, hub.Events)
	out.Counter(metricRelayEarlyCopies, hub.EarlyCopies)
	out.Counter(metricRelayWrites, hub.Writes)
	out.Counter(metricRelayBytes, hub.Bytes)
	out.Counter(metricRelayTailReads, hub.Hits, "hit")
	out.Counter(metricRelayTailReads, hub.Misses, "miss")
	out.Counter(metricRelayHistoryPages, hub.Pages)
	out.Histogram(metricRelayLag, hub.Lag, r.cluster.Started)
	out.Histogram(metricRelayWait, hub.Waited, r.cluster.Started)
	out.Histogram(metricRelayTurn, hub.Took, r.cluster.Started)

	signals := r.cfg.Signals.Stats()
	out.Counter(metricSignals, signals.Signals, "client")
	out.Counter(metricSignals, signals.Aggregates, "node")
	for drop, n := range signals.Dropped {
		out.Counter(metricSignalsDropped, n, drop.Class, drop.Reason)
	}
}
