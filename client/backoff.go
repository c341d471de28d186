package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

// A refusal takes a round trip or two, unless the node, the network or the client's own machine is
// overloaded. The next attempt therefore comes at a random time within spreadFactor times as long, up
// to maxSpread. The larger a reconnect storm is, the further its clients spread out.
const spreadFactor, maxSpread = 8, 4 * time.Second

// proxyTries is how many rounds follow each other quickly although the node seems busy. A proxy whose
// node has died looks the same, and may pass the next attempt to another node.
const proxyTries = 3

// A backoff computes the delays between rounds of connection attempts. Its zero value is ready.
type backoff struct {
	tries     int           // consecutive failures
	fullTries int           // how many of the latest found all nodes full
	busyTries int           // how many of the latest found a node busy
	atOnce    bool          // a lasting session has just ended
	refusal   time.Duration // how long the slowest refusal of this round took
	stalled   bool          // an attempt of this round has overrun its timeout
}

// maxTimerDelay is how late a timeout can be noticed on a machine that has CPU to spare.
const maxTimerDelay = 50 * time.Millisecond

// note records the failure of one attempt.
func (b *backoff) note(err error, took, timeout time.Duration) {
	if turnedAway(err) {
		b.refusal = max(b.refusal, took)
	}
	if errors.Is(err, context.DeadlineExceeded) && took > timeout+maxTimerDelay {
		b.stalled = true
	}
}

// overloaded reports whether a round has failed because the node or this machine has too much to do.
func (b *backoff) overloaded(err error) bool {
	if busy(err) {
		return handshakeRefused(err) || b.tries >= proxyTries
	}
	// A node that was busy a moment ago is more likely to be slow than gone.
	return b.stalled || b.busyTries > 0 && errors.Is(err, context.DeadlineExceeded)
}

// next returns the delay after a round that ended with err.
func (b *backoff) next(err error) (wait time.Duration) {
	after := backoff{tries: b.tries + 1}
	var full *fullError
	switch {
	case errors.As(err, &full):
		wait, after.fullTries = halfJitter(b.fullTries, fullMin, fullMax), b.fullTries+1
	case b.atOnce:
	case b.overloaded(err):
		wait, after.busyTries = fullJitter(b.busyTries, busyMin, busyMax), b.busyTries+1
	default:
		wait = halfJitter(b.tries, reconnectMin, reconnectMax)
	}
	wait = max(wait, rand.N(min(spreadFactor*b.refusal, maxSpread)+1))
	*b = after
	return wait + time.Duration(peerErrorOf(err).GetRetryAfterMs())*time.Millisecond
}
