package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// quietHeartbeat is that of the browser SDK.
	quietHeartbeat = 10 * time.Second
	maxQuietRate   = 10_000
	// deliveryPrefix starts the subjects on which JetStream republishes stored messages.
	deliveryPrefix = "stored."
)

func (o *durableOptions) checkRate() error {
	switch {
	case o.rate == 0:
		return nil
	case !(o.rate >= 1 && o.rate <= maxQuietRate):
		return fmt.Errorf("invalid --rate %v: must be 0, or between 1 and %d", o.rate, maxQuietRate)
	case o.sweep:
		return errors.New("cannot use --rate with --sweep")
	case slices.Contains(o.peers, perRoomName), slices.Contains(o.peers, raftName):
		return fmt.Errorf("--rate needs --peers with only %s and %s", starlingName, jetstreamName)
	}
	return nil
}

// quietArgs returns the arguments of edge-node for a workload with a rate.
func quietArgs(w workload) []string {
	clients := strconv.Itoa(w.Rooms * smallRoomMembers)
	return []string{
		"bench", "messenger", "--json", "--transport", "websocket", "--heartbeat", quietHeartbeat.String(),
		"--users", clients, "--connected", clients, "--mix", fmt.Sprintf("%d:100:1", smallRoomMembers), "--no-members", "--connected-senders",
		"--rate", fmt.Sprint(w.Rate), "--warm-up", w.WarmUp.String(), "--duration", fmt.Sprint(w.Seconds, "s"),
	}
}

// quietClients are JetStream's clients. Client i is in room i/smallRoomMembers.
type quietClients struct {
	senders     []send
	undelivered atomic.Int64
	began       time.Time
	due         time.Duration // of the message that is being sent, since began

	mu     sync.Mutex
	delays []float64 // from when a message was due until a delivery, in ms
}

// sendQuietly runs a workload with a rate against JetStream.
func sendQuietly(ctx context.Context, s senderSpec) (measured, error) {
	clients := quietClients{began: time.Now()}
	for i := range s.Work.Rooms * smallRoomMembers {
		c, err := nats.Connect("tls://"+s.Addrs[i%len(s.Addrs)], nats.RootCAs(filepath.Join(s.Certificates, caFile)), nats.PingInterval(quietHeartbeat))
		if err != nil {
			return measured{}, err
		}
		defer c.Close()
		if i == 0 {
			err = makeRepublishingStream(ctx, c)
		}
		if err := errors.Join(err, clients.add(c, s.Work)); err != nil {
			return measured{}, err
		}
	}
	if _, err := clients.sendFor(ctx, s.Work.Rate, s.Work.WarmUp.Seconds()); err != nil {
		return measured{}, err
	}
	fmt.Fprintln(os.Stderr, sayCounting)
	defer fmt.Fprintln(os.Stderr, sayDone)
	return clients.sendFor(ctx, s.Work.Rate, s.Work.Seconds)
}

func makeRepublishingStream(ctx context.Context, c *nats.Conn) error {
	js, err := jetstream.New(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	return makeStream(ctx, js, jetstream.StreamConfig{
		Name: "rooms", Subjects: []string{"room.*"}, Storage: jetstream.FileStorage, Replicas: 3,
		RePublish: &jetstream.RePublish{Source: "room.>", Destination: deliveryPrefix + "room.>"},
	})
}

func (q *quietClients) add(c *nats.Conn, w workload) error {
	room := len(q.senders) / smallRoomMembers
	if _, err := c.Subscribe(deliveryPrefix+subject(room), q.delivered); err != nil {
		return err
	}
	send, err := natsSender(c, w, func() []byte { return stamp{sent: q.due}.write(w.Size) })
	q.senders = append(q.senders, send)
	return errors.Join(err, c.Flush())
}

func (q *quietClients) delivered(m *nats.Msg) {
	s, err := readStamp(m.Data)
	if err != nil {
		return // it counts as missing
	}
	delay := time.Since(q.began) - s.sent
	q.mu.Lock()
	q.delays = append(q.delays, delay.Seconds()*1000)
	q.mu.Unlock()
	q.undelivered.Add(-1)
}

// sendFor sends as random clients, and waits for all acks and deliveries.
func (q *quietClients) sendFor(ctx context.Context, rate, seconds float64) (measured, error) {
	total, began := max(1, int(rate*seconds)), time.Now()
	failures := make([]error, total)
	var acks sync.WaitGroup
	for i := range total {
		due, client := began.Add(time.Duration(float64(i)/rate*float64(time.Second))), rand.N(len(q.senders))
		select {
		case <-time.After(time.Until(due)):
		case <-ctx.Done():
			return measured{}, ctx.Err()
		}
		q.due = due.Sub(q.began)
		acks.Add(1)
		q.undelivered.Add(smallRoomMembers)
		q.senders[client](client/smallRoomMembers, func(err error) {
			failures[i] = err
			acks.Done()
		})
	}
	acks.Wait()
	if err := errors.Join(append(failures, q.awaitDeliveries())...); err != nil {
		return measured{}, err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	result := measured{PerS: rate, Messages: total, Seconds: seconds}
	result.P50, result.P99 = percentiles(q.delays)
	q.delays = nil
	return result, nil
}

func (q *quietClients) awaitDeliveries() error {
	for poll, timeout := time.Tick(pollEvery), time.After(stopWithin); q.undelivered.Load() > 0; {
		select {
		case <-poll:
		case <-timeout:
			return fmt.Errorf("%d deliveries are missing", q.undelivered.Load())
		}
	}
	return nil
}
