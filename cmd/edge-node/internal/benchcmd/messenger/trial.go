package messenger

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
)

const contentBytes = 128

// trial sends at a rate for a time, and waits until everything has arrived. In a search it stops
// as soon as the rate has failed, which keeps the backlog small.
func (r *run) trial(rate float64, length time.Duration) Trial {
	total := max(1, int(math.Round(rate*length.Seconds())))
	began, marks, pushes := r.now(), r.marks.Load(), r.pushes.Load()
	var sent []*message
	var late lateCounter
	for i := range total {
		due := began + time.Duration(float64(i)/rate*float64(time.Second))
		if !r.pause(due-r.now()) || r.Rate == 0 && late.exceeded(sent, total, r.now()) {
			break
		}
		sent = append(sent, r.sendRandom(due))
	}
	t := Trial{Rate: rate, Messages: len(sent), Held: len(sent) == total}
	for p, l := range [paths]*Latency{&t.Ack, &t.Delivery, &t.List, &t.Push} {
		*l = summarize(r.await(sent, path(p)))
		t.Held = t.Held && l.P99 < float64(p99Limits[p].Milliseconds())
	}
	if r.ctx.Err() != nil {
		return Trial{}
	}
	t.Marks, t.Pushes = r.marks.Load()-marks, r.pushes.Load()-pushes
	r.Progress("%.0f per second for %.1f s, held: %t; p99 in ms: ack %.0f, delivery %.0f, list %.0f, push %.0f",
		rate, float64(len(sent))/rate, t.Held, t.Ack.P99, t.Delivery.P99, t.List.P99, t.Push.P99)
	return t
}

// sendRandom sends to a random room, as a random member.
func (r *run) sendRandom(due time.Duration) *message {
	rm := r.randomRoom()
	sender, session := pick(r.random, rm.members), pick(r.random, r.backends)
	if readers := rm.receivers[pathDelivery]; r.ConnectedSenders && len(readers) > 0 {
		sender = pick(r.random, readers).user
	}
	if sender.client != nil {
		session = sender.client
	}
	return r.send(session, rm, sender, due)
}

func (r *run) send(session *client.Client, rm *room, sender *user, due time.Duration) *message {
	m := &message{room: rm, sender: sender, due: due}
	rm.messages = append(rm.messages, m)
	out := client.Message{Room: rm.id, Content: r.content()}
	if session != sender.client {
		out.ActAs = sender.id
	}
	session.Send(r.ctx, out, func(ack client.Ack, err error) {
		if !r.failed("send a message", err) {
			m.acked = r.now()
			m.seq.Store(ack.Seq)
		}
	})
	return m
}

// content returns random letters and spaces, because a constant text would compress to nothing.
func (r *run) content() string {
	const letters = "  etaoinshrdlucm"
	var text [contentBytes]byte
	for i := range text {
		text[i] = letters[r.random.IntN(len(letters))]
	}
	return string(text[:])
}

// await waits until the messages have reached all receivers on a path, and returns the delays.
func (r *run) await(sent []*message, p path) (delays []time.Duration) {
	deadline := r.now() + r.settleTimeout()
	for _, m := range sent {
		n := len(delays)
		for delays = m.delays(p, delays); slices.Contains(delays[n:], pending); delays = m.delays(p, delays[:n]) {
			if r.now() > deadline {
				r.cancel(fmt.Errorf("no %s within %v for seq %d in room %s of %d members", pathNames[p], r.settleTimeout(), m.seq.Load(), m.room.id, len(m.room.members)))
			}
			if !r.pause(pollInterval) {
				return nil
			}
		}
	}
	return delays
}

// lateCounter counts, per path, the delays of the messages that are older than the path's limit.
type lateCounter [paths]struct {
	messages, samples, late int
	delays                  []time.Duration // reused
}

// exceeded reports whether more is late than the p99 of a trial of total messages allows.
func (c *lateCounter) exceeded(sent []*message, total int, now time.Duration) bool {
	for p := range paths {
		n := &c[p]
		for ; n.messages < len(sent) && now-sent[n.messages].due > p99Limits[p]; n.messages++ {
			n.delays = sent[n.messages].delays(p, n.delays[:0])
			n.samples += len(n.delays)
			for _, d := range n.delays {
				if d >= p99Limits[p] {
					n.late++
				}
			}
		}
		if n.late > 0 && float64(n.late) > 0.01*float64(total)*float64(n.samples)/float64(n.messages) {
			return true
		}
	}
	return false
}
