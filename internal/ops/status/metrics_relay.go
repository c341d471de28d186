package status

import (
	"time"

	"github.com/starling-im/starling/internal/metric"
)

var (
	metricSessions            = metric.New("sessions", "Clients that are connected, by how.", "transport")
	metricSessionsOpened      = metric.New("sessions_opened_total", "Sessions of clients that were let in.")
	metricSessionsResumed     = metric.New("sessions_resumed_total", "Those that went on with an earlier one.")
	metricSessionsRefused     = metric.New("sessions_refused_total", "Clients that were not let in.", "code")
	metricSessionsEnded       = metric.New("sessions_ended_total", "Sessions that the node ended.", "code")
	metricSendsOpen           = metric.New("sends_open", "Sends of clients that have no answer yet.")
	metricSendsAdmitted       = metric.New("sends_admitted_total", "Sends of clients that were passed on to their rooms' leaders.")
	metricSendsRefused        = metric.New("sends_refused_total", "Sends of clients that were refused before that.", "code")
	metricSendsEnded          = metric.New("sends_ended_total", "Sends that were passed on and have their answer.", "outcome")
	metricAck                 = metric.New("ack_seconds", "How long sends took from the client's node until their ack.")
	metricPendingSends        = metric.New("pending_sends", "Sends that the node has accepted and could not commit yet.")
	metricPendingBytes        = metric.New("pending_bytes", "What these take on its disk.")
	metricPendingOldest       = metric.New("pending_oldest_seconds", "How long ago the oldest of them was accepted; 0 if there are none.")
	metricPendingRefusals     = metric.New("pending_refusals", "Refusals of such sends that their senders have yet to hear of.")
	metricPendingAccepted     = metric.New("pending_accepted_total", "Sends that the node has accepted.")
	metricPendingSettled      = metric.New("pending_settled_total", "Sends that were pending and have their end.", "outcome")
	metricRelayTopics         = metric.New("relay_topics", "Rooms that are followed at this node.")
	metricRelayFollowers      = metric.New("relay_followers", "Follows of clients and of other nodes, and those within this node.")
	metricRelayHistoryReaders = metric.New("relay_history_readers", "Followers that wait for what is not in memory.")
	metricRelayEvents         = metric.New("relay_events_total", "Events written to followers.")
	metricRelayWrites         = metric.New("relay_writes_total", "Writes of one event or more.")
	metricRelayBytes          = metric.New("relay_bytes_total", "Bytes of these writes, before TLS.")
	metricRelayTailReads      = metric.New("relay_tail_reads_total", "Looks for events in what the node has of a room in memory.", "result")
	metricRelayHistoryPages   = metric.New("relay_history_pages_total", "Pages read for them, each for all who ask near each other.")
	metricRelayLag            = metric.New("relay_lag_seconds", "How old events were when they came to a node where their room is followed.")
	metricRelayWait           = metric.New("relay_wait_seconds", "How long events waited until a worker took them to write.")
	metricRelayTurn           = metric.New("relay_turn_seconds", "How long a worker wrote, for up to 32 followers.")
	metricSignals             = metric.New("signals_total", "Signals told to clients and aggregates of them told to nodes.", "to")
	metricSignalsDropped      = metric.New("signals_dropped_total", "Signals that were dropped.", "class", "reason")
)

// collectSessions reports client connections.
func (r *Reporter) collectSessions(out metric.Sink) {
	stats := r.cfg.Door.Stats()
	out.Gauge(metricSessions, float64(stats.QUIC), "quic")
	out.Gauge(metricSessions, float64(stats.WebSocket), "websocket")
	out.Gauge(metricSessions, float64(stats.WebTransport), "webtransport")
	out.Gauge(metricSessions, float64(stats.ServerSentEvents), "sse")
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
