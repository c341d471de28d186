package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/bench/internal/talk"
)

// sdkRoomSize is the number of clients in each room.
const sdkRoomSize = 20

// sdkSpec is the input of ../test/sdkclients, and of centrifugeClientsPart.
type sdkSpec struct {
	Addr, CA, ServerName, Transport string
	Key                             appKey
	Clients, RoomSize, Addresses    int
	Heartbeat                       time.Duration
	Populate                        bool
}

// appKey signs the tokens of users.
type appKey struct {
	devKey
	App string
}

// The events that a process of clients prints, each with a client's number.
const (
	eventDialed     = "dialed"
	eventSubscribed = "subscribed"
	eventReceived   = "received"
)

// sdkClients is a process in which many clients of a system's own SDK subscribe to their rooms.
type sdkClients struct {
	cmd     *exec.Cmd
	stdin   io.Closer
	clients int
	exited  chan struct{}
	err     error // set before exited is closed

	mu    sync.Mutex
	since time.Time
	dials int
	first map[string]map[int]time.Duration // by event and client: the first occurrence after since
}

func (m *machine) startSDKClients(p *peer, w relayWork, populate bool) (*sdkClients, error) {
	spec := sdkSpec{
		Addr: p.target.Addr, CA: p.target.CA, ServerName: p.target.Name, Transport: "websocket", Key: p.key,
		Clients: w.Clients, RoomSize: sdkRoomSize, Addresses: w.Addresses, Heartbeat: w.Heartbeat, Populate: populate,
	}
	c := &sdkClients{cmd: exec.Command(m.sdkClients), clients: w.Clients, exited: make(chan struct{})}
	switch p.target.Protocol {
	case talk.StarlingQUIC:
		spec.Transport = "quic"
	case talk.Centrifuge:
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		c.cmd = exec.Command(self, centrifugeClientsPart)
	}
	said := &lastLine{log: m.log}
	c.cmd.Env, c.cmd.Stderr = partEnv(), said
	in, inErr := c.cmd.StdinPipe()
	out, outErr := c.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	c.stdin = in
	c.reset()
	go func() {
		defer close(c.exited)
		c.read(out)
		if err := c.cmd.Wait(); err != nil {
			c.err = fmt.Errorf("the clients failed: %w: %s", err, said)
		}
	}()
	if err := json.NewEncoder(in).Encode(spec); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

func (c *sdkClients) read(out io.Reader) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		event, number, _ := strings.Cut(lines.Text(), " ")
		if i, err := strconv.Atoi(number); err == nil {
			c.record(event, i)
		}
	}
}

func (c *sdkClients) record(event string, client int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if event == eventDialed {
		c.dials++
	}
	if times := c.first[event]; times != nil && times[client] == 0 {
		times[client] = time.Since(c.since)
	}
}

// reset forgets all events, and restarts the clock.
func (c *sdkClients) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.since, c.dials = time.Now(), 0
	c.first = map[string]map[int]time.Duration{eventSubscribed: {}, eventReceived: {}}
}

// A tally describes the clients that have had an event since the last reset.
type tally struct {
	seconds []float64 // until each client's event, in ascending order
	dials   int
}

// await waits until all clients have had an event, or ctx ends. It fails only if the process has ended.
func (c *sdkClients) await(ctx context.Context, event string) (t tally, err error) {
	for c.count(event) < c.clients && pause(ctx, askEvery) == nil {
		select {
		case <-c.exited:
			return t, errors.Join(errors.New("the clients have exited"), c.err)
		default:
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.first[event] {
		t.seconds = append(t.seconds, d.Seconds())
	}
	slices.Sort(t.seconds)
	t.dials = c.dials
	return t, nil
}

func (c *sdkClients) count(event string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.first[event])
}

func (c *sdkClients) stop() {
	_ = c.cmd.Process.Kill()
	<-c.exited
}

// populate creates Starling's rooms, and waits until the node has finished their background work.
func (m *machine) populate(ctx context.Context, p *peer, w relayWork) error {
	if p.target.Protocol == talk.Centrifuge {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, setUpTimeout(w), errors.New("creating the rooms timed out"))
	defer cancel()
	c, err := m.startSDKClients(p, w, true)
	if err != nil {
		return err
	}
	defer c.stop()
	select {
	case <-c.exited:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if c.err != nil {
		return c.err
	}
	const sample, calmCores = 0.5, 0.15
	for {
		if used, err := coresOver(ctx, sample, p.pid); err != nil || used[0] < calmCores {
			return err
		}
	}
}

// setUpTimeout limits creating the rooms, and connecting the clients.
func setUpTimeout(w relayWork) time.Duration {
	return startWithin + time.Duration(w.Clients)*5*time.Millisecond
}

// subscribe starts the clients, and returns once all have subscribed.
func (m *machine) subscribe(ctx context.Context, p *peer, w relayWork) (*sdkClients, error) {
	c, err := m.startSDKClients(p, w, false)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout(w))
	defer cancel()
	t, err := c.await(ctx, eventSubscribed)
	if err == nil && len(t.seconds) < w.Clients {
		err = fmt.Errorf("only %d of %d clients subscribed, after %d dials", len(t.seconds), w.Clients, t.dials)
	}
	if err != nil {
		c.stop()
		return nil, err
	}
	fmt.Fprintf(m.log, "bench: %d clients subscribed in %.1f s, with %d dials\n",
		w.Clients, slices.Max(t.seconds), t.dials)
	return c, nil
}

// deliver sends one message to each room, and waits until all clients have received it, or ctx ends.
func (c *sdkClients) deliver(ctx context.Context, p *peer) (tally, error) {
	// The other transport keeps the sender out of the clients' queue.
	target := p.target
	switch target.Protocol {
	case talk.StarlingWS:
		target.Protocol = talk.StarlingQUIC
	case talk.StarlingQUIC:
		target.Protocol = talk.StarlingWS
	}
	dialer, err := talk.NewDialer(target)
	if err != nil {
		return tally{}, err
	}
	rooms := (c.clients + sdkRoomSize - 1) / sdkRoomSize
	for attempt := uint32(0); ; attempt++ {
		if err = sendToRooms(ctx, dialer, rooms, attempt); err == nil {
			return c.await(ctx, eventReceived)
		}
		if pause(ctx, resendAfter) != nil {
			t, exited := c.await(ctx, eventReceived)
			if len(t.seconds) == 0 {
				return t, errors.Join(exited, fmt.Errorf("cannot send to the rooms: %w", err))
			}
			return t, exited
		}
	}
}

// sendToRooms sends one message to each room over a new connection. Starling drops the repeats of a later attempt.
func sendToRooms(ctx context.Context, dialer *talk.Dialer, rooms int, attempt uint32) error {
	const batchSize = 256
	conn, err := dialer.Dial(ctx, "sender", nil)
	if err != nil {
		return err
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	acks := make(chan error, rooms+1)
	reading.Go(func() { acks <- conn.Read(&talk.Handler{Acked: func(_ uint64, err error) { acks <- err }}) })
	for first := 0; first < rooms; first += batchSize {
		n := min(batchSize, rooms-first)
		for room := first; room < first+n && err == nil; room++ {
			err = conn.Publish(uint64(room), attempt, "room"+strconv.Itoa(room), stamp{room: room}.write(talkBytes))
		}
		err = errors.Join(err, conn.Flush())
		for ; n > 0 && err == nil; n-- {
			err = <-acks
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// coresOver returns the cores that each process uses during the next seconds.
func coresOver(ctx context.Context, seconds float64, pids ...int) (cores []float64, err error) {
	watches := make([]stopwatch, len(pids))
	for i, pid := range pids {
		watches[i].pids = []int{pid}
		watches[i].take(true)
	}
	began := time.Now()
	if err := pause(ctx, time.Duration(seconds*float64(time.Second))); err != nil {
		return nil, err
	}
	for i, w := range watches {
		if w.take(false); w.unknown {
			return nil, fmt.Errorf("no CPU time of process %d: it has exited, or this is not Linux", pids[i])
		}
		cores = append(cores, (w.to-w.from).Seconds()/time.Since(began).Seconds())
	}
	return cores, nil
}
