package operations_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// freight records, per route between two regions, the event frame traffic and its theoretical
// minimum.
type freight struct {
	mu    sync.Mutex
	bytes map[[2]string]int // event frames as written, plus data queued before them
	least map[[2]string]int // minimum bytes of the events, by region pair
	count map[[2]string]int // number of events
	// frames counts the frames that carried the events.
	frames map[[2]string]int
}

// fed records a frame of events. Its minimum cost is one copy of the events without framing,
// compressed together where compression applies.
func (f *freight) fed(from, to string, events [][]byte) {
	way := [2]string{regionName(from), regionName(to)}
	plain := 0
	for _, e := range events {
		plain += len(e)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count[way] += len(events)
	f.frames[way]++
	f.least[way] += min(plain, compressed(events))
}

// compressed returns the size of events in a link frame, excluding the frame header and the
// protocol headers around the content.
func compressed(events [][]byte) int {
	const head = 6 // version, flags, length
	p := new(wire.Packer)
	p.Agree(wire.Dictionaries())
	return len(p.AppendRun(nil, 0, wire.Run(events))) - head
}

func (f *freight) written(from, to string, bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.bytes[[2]string{regionName(from), regionName(to)}] += bytes
}

func regionName(node string) string {
	region, _, _ := strings.Cut(node, "-")
	return region
}

// metered returns the event bytes that nodes sent to other regions.
func metered(w *simcluster.World) map[[2]string]int {
	sum := map[[2]string]int{}
	for id, r := range w.Nodes {
		for _, t := range r.Node.Traffic() {
			if way := [2]string{regionName(id), regionName(t.Peer)}; t.Class == mesh.Events && t.Peer != "" && way[0] != way[1] {
				sum[way] += int(t.Sent.Bytes)
			}
		}
	}
	return sum
}

// pace is the rate at which chat logs are replayed. beyond is the allowed ratio of actual to
// minimum bytes: headers are a tenth of a single message.
type pace struct {
	name   string
	gap    time.Duration // 0: use the logs' timing
	one    bool          // all in one room
	beyond float64
}

// TestBytes checks that inter-region links carry little more than one compressed copy of a room's
// events per remote region.
func TestBytes(t *testing.T) {
	t.Parallel()
	logs := simcluster.TheLogs(t, 100, 2*time.Second)
	regions := []string{"fra", "fra", "fra", "iad", "iad", "sin", "sin"}
	paces := []pace{{"busy", 250 * time.Microsecond, true, 1.1}, {"calm", 0, false, 1.15}}
	if os.Getenv("STARLING_LONG") != "" {
		logs = simcluster.TheLogs(t, 300, 10*time.Second)
		regions = append([]string{"fra", "fra", "iad"}, twelve...)
		paces = append(paces, pace{"brisk", time.Millisecond, true, 1.1})
	}
	for _, p := range paces {
		t.Run(p.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { carried(t, logs, regions, p) })
		})
	}
}

// carried replays logs from one node of the home region to subscribers on all nodes.
func carried(t *testing.T, logs []simcluster.Line, regions []string, p pace) {
	f := &freight{bytes: map[[2]string]int{}, least: map[[2]string]int{}, count: map[[2]string]int{}, frames: map[[2]string]int{}}
	x := newFarCrowd(t, func(n *simcluster.NodeSetup) {
		n.OnEventsReceived = func(from string, events [][]byte) { f.fed(from, n.ID(), events) }
		n.OnEventsWritten = func(to string, bytes int) { f.written(n.ID(), to, bytes) }
	}, regions...)
	x.ActAs = "*"
	rooms := map[string]string{}
	for _, l := range logs {
		if rooms[l.Room] = x.room; !p.one {
			rooms[l.Room] = "~fra/" + strings.NewReplacer("#", "", "/", "-").Replace(l.Room)
		}
	}
	clients := x.watchAll(slices.Compact(slices.Sorted(maps.Values(rooms))))
	time.Sleep(30 * time.Second)
	f.clear()
	before := metered(x.World)
	x.speak(logs, rooms, p.gap)
	time.Sleep(5 * time.Second)
	f.judge(t, less(metered(x.World), before), len(logs), p)
	for _, c := range clients {
		ok(t, c.Close())
	}
	x.stop()
}

// less returns the increase from before to now.
func less(now, before map[[2]string]int) map[[2]string]int {
	for way := range now {
		now[way] -= before[way]
	}
	return now
}

// watchAll subscribes a client on each node to all rooms.
func (x *farCrowd) watchAll(rooms []string) (clients []*client.Client) {
	for i := range x.Peers {
		c := x.Dial(fmt.Sprint("user-", i), i)
		clients = append(clients, c)
		for _, room := range rooms {
			follow, err := c.FollowFromHead(x.ctx, room)
			ok(x.T, err)
			x.all.Go(func() {
				for {
					if _, err := follow.Next(x.ctx); err != nil {
						return
					}
				}
			})
		}
	}
	return clients
}

// speak replays logs, one message per gap, and waits for all acks.
func (x *farCrowd) speak(logs []simcluster.Line, rooms map[string]string, gap time.Duration) {
	speaker := x.Dial("bot", 0)
	began := time.Now()
	var talk sync.WaitGroup
	for k, l := range logs {
		at := l.At
		if gap > 0 {
			at = time.Duration(k) * gap
		}
		time.Sleep(time.Until(began.Add(at)))
		talk.Add(1)
		speaker.Send(x.ctx, client.Message{Room: rooms[l.Room], ID: fmt.Sprint("m", k), Content: l.Text, ActAs: l.From}, func(_ client.Ack, err error) {
			defer talk.Done()
			if err != nil {
				x.T.Error(err)
			}
		})
	}
	talk.Wait()
	ok(x.T, speaker.Close())
}

func (f *freight) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.bytes)
	clear(f.least)
	clear(f.count)
	clear(f.frames)
}

// judge compares the traffic on each route with its minimum. all is the total including other
// traffic of node sessions.
func (f *freight) judge(t *testing.T, all map[[2]string]int, said int, p pace) {
	f.mu.Lock()
	defer f.mu.Unlock()
	worst, whole, bytes, least, frames, events := 0.0, 0.0, 0.0, 0.0, 0, 0
	into := map[string]int{}
	for way := range f.least {
		if way[0] == way[1] {
			continue
		}
		net := float64(min(f.bytes[way], all[way])) // both are upper bounds of the event bytes
		worst = max(worst, net/float64(f.least[way]))
		whole = max(whole, float64(all[way])/float64(f.least[way]))
		bytes, least = bytes+net, least+float64(f.least[way])
		frames, events = frames+f.frames[way], events+f.count[way]
		into[way[1]] += f.count[way]
	}
	t.Logf("%s, %d messages into %d regions: %.1f events a frame; %.3f bytes for each that had to go, %.3f on the worst link; with all else that sessions of nodes say %.3f",
		p.name, said, len(into), float64(events)/float64(frames), bytes/least, worst, whole)
	for region, events := range into {
		if events != said {
			t.Errorf("%d copies of %d events came into %s", events, said, region)
		}
	}
	if worst == 0 || worst > p.beyond {
		t.Errorf("%s: %.3f times the bytes of one compressed copy, more than %.2f", p.name, worst, p.beyond)
	}
}
