package messenger

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
)

const contentBytes = 128

// A load is what a trial sends.
type load struct {
	rate   float64
	length time.Duration
	silent bool
	// probe stops the trial as soon as the rate has failed, which keeps the backlog small.
	probe bool
}

// trial sends a load, and waits until everything has arrived.
func (r *run) trial(l load) Trial {
	active := r.grow(l.rate)
	total := max(1, int(math.Round(l.rate*l.length.Seconds())))
	before := r.meter.read(r.ctx)
	began, marks, pushes := r.now(), r.marks.Load(), r.pushes.Load()
	var sent []*message
	late := lateCounter{limits: limitsOf(r.Config)}
	for i := range total {
		due := began + time.Duration(float64(i)/l.rate*float64(time.Second))
		if !r.pause(due-r.now()) || l.probe && late.exceeded(sent, total, r.now()) {
			break
		}
		sent = append(sent, r.sendRandom(pick(r.random, active), due, l.silent))
	}
	t := Trial{Rate: l.rate, Messages: len(sent), Held: len(sent) == total}
	t.Users, t.Connected = len(active)*r.Users, len(active)*r.Connected
	for p, latency := range [paths]*Latency{&t.Ack, &t.Delivery, &t.List, &t.Push, &t.FirstPush} {
		*latency = summarize(r.await(sent, path(p)))
		t.Held = t.Held && latency.P99 < float64(late.limits[p].Milliseconds())
	}
	if r.ctx.Err() != nil {
		return Trial{}
	}
	t.Marks, t.Pushes = r.marks.Load()-marks, r.pushes.Load()-pushes
	t.Cost = costOf(t, before, r.meter.read(r.ctx))
	r.Progress("%.0f per second for %.1f s, held: %t; "+
		"p99 in ms: ack %.0f, delivery %.0f, list %.0f, push %.0f, first push %.0f",
		t.Rate, float64(len(sent))/t.Rate, t.Held, t.Ack.P99, t.Delivery.P99, t.List.P99, t.Push.P99, t.FirstPush.P99)
	return t
}

// sendRandom sends to a random room of a community, as a random member.
func (r *run) sendRandom(c *population, due time.Duration, silent bool) *message {
	rm := c.randomRoom()
	sender, session := pick(r.random, rm.members), pick(r.random, r.backends)
	if readers := rm.receivers[pathDelivery]; r.ConnectedSenders && len(readers) > 0 {
		sender = pick(r.random, readers).user
	}
	if sender.client != nil {
		session = sender.client
	}
	m := rm.addMessage(sender, due)
	m.silent = silent
	return r.send(session, m)
}

func (r *run) send(session *client.Client, m *message) *message {
	out := client.Message{Room: m.room.id, Content: r.content()}
	if session != m.sender.client {
		out.ActAs = m.sender.id
	}
	if m.silent {
		out.Detail = &client.Detail{Silent: true}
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
type lateCounter struct {
	limits limits
	counts [paths]struct {
		messages, samples, late int
		delays                  []time.Duration // reused
	}
}

// exceeded reports whether more is late than the p99 of a trial of total messages allows.
func (c *lateCounter) exceeded(sent []*message, total int, now time.Duration) bool {
	for p := range paths {
		n := &c.counts[p]
		for ; n.messages < len(sent) && now-sent[n.messages].due > c.limits[p]; n.messages++ {
			n.delays = sent[n.messages].delays(p, n.delays[:0])
			n.samples += len(n.delays)
			for _, d := range n.delays {
				if d >= c.limits[p] {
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
