package messenger

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
)

const contentBytes = 128

// sendLoad sends at a rate, and waits until everything has arrived.
func (r *run) sendLoad(load Request) Response {
	active := r.communitiesAt(load.Rate)
	total := max(1, int(math.Round(load.Rate*load.Length.Seconds())))
	began, marks, pushes := r.now()+load.Offset, r.marks.Load(), r.pushes.Load()
	var sent []*message
	late := lateCounter{limits: limitsOf(r.Config)}
	for i := range total {
		due := began + time.Duration(float64(i)/load.Rate*float64(time.Second))
		if !r.pause(due-r.now()) || load.Probe && late.exceeded(sent, total, r.now()) {
			break
		}
		sent = append(sent, r.sendRandom(pick(r.random, active), due, load.Silent))
	}
	res := Response{Messages: len(sent), GaveUp: len(sent) < total, Delays: map[string]Histogram{}}
	for p := range paths {
		res.Delays[pathNames[p]] = histogramOf(r.await(sent, p))
	}
	res.Marks, res.Pushes = r.marks.Load()-marks, r.pushes.Load()-pushes
	return res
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
