package forwarder

import (
	"time"

	"github.com/pion/rtcp"
)

const (
	// packetOverhead is about the bytes of all headers around a payload.
	packetOverhead = 70
	// The window's bounds, in bytes. It is open while less is in flight, so the least is one packet.
	minWindow, initialWindow, maxWindow = 1000, 3000, 512 << 10
	// The window grows while packets queue for less than targetDelay, and halves while they queue
	// longer. Above severeDelay it closes to minWindow.
	targetDelay, severeDelay = 80 * time.Millisecond, 400 * time.Millisecond
	// The window also halves while more than maxLoss is lost, on average over about lossPackets.
	maxLoss, lossPackets = 0.15, 16
	// shrinkInterval is the least time between two halvings.
	shrinkInterval = 200 * time.Millisecond
	// reportTimeout is how long after the last packet those without a report count as lost.
	reportTimeout = time.Second
	// baseInterval is how long the least delay is remembered, at least. The two clocks drift.
	baseInterval = 30 * time.Second
	// Retransmissions may add one byte for each repairShare that arrive, and maxRepair at once.
	repairShare, maxRepair = 4, 32 << 10
)

// window limits the bytes of a screen that are on their way to a viewer. It follows the viewer's
// reports of arrival times (transport-wide congestion control), and yields to any queue, as LEDBAT
// does. Voice is not counted, and so gets what it needs first.
//
// A limit on the rate would not do. Over TCP nothing is lost, and the kernel would take many seconds
// of a screen before the first report returns, with all later voice behind them.
type window struct {
	next     uint16   // the transport-wide sequence number of the next packet
	flight   []flight // the packets just before next that have no report yet
	inFlight int      // their bytes
	limit    int      // 0 before the first packet
	repair   int      // the bytes that retransmissions may use
	loss     float64
	shrunk   time.Time
	// congested is whether the last report showed a queue or heavy loss.
	congested bool

	// A delay is the time from sending to arrival, plus the unknown offset of the viewer's clock.
	// The least of this and the previous baseInterval stands for an empty queue.
	epoch, baseSince time.Time
	base             [2]time.Duration
}

type flight struct {
	sent time.Time
	size int
}

// reset forgets the path. Sequence numbers go on.
func (w *window) reset() { *w = window{next: w.next} }

func (w *window) isOpen(now time.Time) bool {
	if w.limit == 0 {
		w.limit, w.repair, w.epoch = initialWindow, initialWindow, now
	}
	if n := len(w.flight); n > 0 && now.Sub(w.flight[n-1].sent) > reportTimeout {
		w.flight, w.inFlight, w.limit = nil, 0, minWindow
	}
	return w.inFlight < w.limit && len(w.flight) < historySize
}

func (w *window) add(payload int, now time.Time) {
	w.flight = append(w.flight, flight{now, payload + packetOverhead})
	w.inFlight += payload + packetOverhead
	w.next++
}

func (w *window) allowRepair(payload int) bool {
	if w.repair < payload+packetOverhead {
		return false
	}
	w.repair -= payload + packetOverhead
	return true
}

func (w *window) acknowledge(report *rtcp.TransportLayerCC, now time.Time) {
	first, wasFull := w.next-uint16(len(w.flight)), w.inFlight >= w.limit
	covered, arrived := 0, 0
	var least, last time.Duration // of the queuing delays
	for n, a := range arrivals(report) {
		i := int(report.BaseSequenceNumber + uint16(n) - first)
		if i >= len(w.flight) {
			continue
		}
		covered = i + 1
		w.loss -= w.loss / lossPackets
		if !a.received {
			w.loss += 1.0 / lossPackets
			continue
		}
		last = w.queuingDelay(a.at-w.flight[i].sent.Sub(w.epoch), now)
		if arrived == 0 || last < least {
			least = last
		}
		arrived += w.flight[i].size
	}
	if covered == 0 {
		return
	}
	// This includes the packets of reports that were lost.
	for _, f := range w.flight[:covered] {
		w.inFlight -= f.size
	}
	w.flight = w.flight[covered:]
	w.repair = min(w.repair+arrived/repairShare, maxRepair)

	w.congested = least > targetDelay || w.loss > maxLoss
	switch {
	case least > severeDelay:
		w.limit = minWindow
	case w.congested:
		if now.Sub(w.shrunk) >= shrinkInterval {
			w.limit, w.shrunk = max(w.limit/2, minWindow), now
		}
	case wasFull && last <= targetDelay:
		w.limit = min(w.limit+arrived, maxWindow)
	}
}

func (w *window) queuingDelay(delay time.Duration, now time.Time) time.Duration {
	switch age := now.Sub(w.baseSince); {
	case age > 2*baseInterval:
		w.base, w.baseSince = [2]time.Duration{delay, delay}, now
	case age > baseInterval:
		w.base, w.baseSince = [2]time.Duration{delay, w.base[0]}, now
	}
	w.base[0] = min(w.base[0], delay)
	return delay - min(w.base[0], w.base[1])
}

type arrival struct {
	received bool
	at       time.Duration // on the viewer's clock
}

// arrivals returns what a report says of each packet, from its base sequence number on.
func arrivals(report *rtcp.TransportLayerCC) (all []arrival) {
	const referenceUnit = 64 * time.Millisecond
	at, deltas := time.Duration(report.ReferenceTime)*referenceUnit, report.RecvDeltas
	count := int(report.PacketStatusCount)
	add := func(symbol uint16) {
		timed := symbol == rtcp.TypeTCCPacketReceivedSmallDelta || symbol == rtcp.TypeTCCPacketReceivedLargeDelta
		received := timed && len(deltas) > 0
		if received {
			at += time.Duration(deltas[0].Delta) * time.Microsecond
			deltas = deltas[1:]
		}
		all = append(all, arrival{received, at})
	}
	for _, chunk := range report.PacketChunks {
		switch chunk := chunk.(type) {
		case *rtcp.RunLengthChunk:
			for range min(int(chunk.RunLength), count-len(all)) {
				add(chunk.PacketStatusSymbol)
			}
		case *rtcp.StatusVectorChunk:
			for _, symbol := range chunk.SymbolList[:min(len(chunk.SymbolList), count-len(all))] {
				add(symbol)
			}
		}
	}
	return all
}
