package consensus

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// counted counts what is written to a stream.
type counted struct {
	Stream
	writes, bytes *atomic.Int64
}

func (c counted) Write(b []byte) (int, error) {
	c.writes.Add(1)
	c.bytes.Add(int64(len(b)))
	return c.Stream.Write(b)
}

var idleNames = []string{"a", "b", "c"}

func manyGroups(n int) []Group {
	var all []Group
	for i := range n {
		all = append(all, Group{ID: uint32(i), Heartbeat: 500 * time.Millisecond, Voters: []string{idleNames[i%3], idleNames[(i+1)%3], idleNames[(i+2)%3]}})
	}
	return all
}

// countedCluster runs groups on three nodes, and counts the writes to their streams.
func countedCluster(t *testing.T, groups int, upgraded *atomic.Bool) (*cluster, *atomic.Int64) {
	var writes, bytes atomic.Int64
	c := newCluster(t, nil, idleNames...)
	c.config = func(cfg *Config) {
		from := cfg.Node
		cfg.Upgraded = upgraded.Load
		cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
			s, err := c.dial(from, to, snapshot)
			return counted{s, &writes, &bytes}, err
		}
	}
	c.startAll(manyGroups(groups)...)
	for i := range groups {
		c.leader(uint32(i))
	}
	time.Sleep(5 * time.Second)
	return c, &writes
}

// Three nodes with 30 idle groups need few stream writes, and far fewer once they are upgraded. No
// follower waits longer for its leader than before, and there is no election.
func TestHeartbeatsAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const groups, seconds = 30, 5
		var upgraded atomic.Bool
		c, writes := countedCluster(t, groups, &upgraded)
		defer c.stopAll()
		terms := c.terms(groups)
		// Six directions, each with one batch of heartbeats and one of replies per 20 ms. After the upgrade,
		// they have one per 200 ms, and some for commit indexes that cannot wait.
		for _, perDirection := range []struct{ least, most int64 }{{35, 2 * 50}, {2 * 4, 25}} {
			writes.Store(0)
			holdsFor(t, "all followers hear from their leaders", seconds*time.Second, c.hasRecentContact)
			n := writes.Load() / seconds / 6
			t.Logf("upgraded: %t, %d writes a second and direction", upgraded.Load(), n)
			if n < perDirection.least || n > perDirection.most {
				t.Errorf("want %v writes", perDirection)
			}
			upgraded.Store(true)
			holdsFor(t, "they do during the upgrade", 2*time.Second, c.hasRecentContact)
		}
		if !slices.Equal(terms, c.terms(groups)) {
			t.Error("there were elections")
		}
	})
}

// A command does not wait behind heartbeats, nor behind a request that repeats the commit index.
func TestWaitingHeartbeatsDelayNoCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		upgraded.Store(true)
		c, _ := countedCluster(t, 3, &upgraded)
		defer c.stopAll()
		leader := c.leader(1)
		for i := range 40 {
			time.Sleep(2*time.Second + time.Duration(i)*37*time.Millisecond)
			start := time.Now()
			c.mustPropose(leader, 1, 1, itoa(i)+"/")
			synctest.Wait()
			for _, name := range c.names {
				if n := historyLen(t, c.host(name), 1); n != i+1 || time.Since(start) > time.Millisecond {
					t.Fatalf("%s has %d of %d commands after %v", name, n, i+1, time.Since(start))
				}
			}
		}
	})
}

// A group with steady commands sends no heartbeats, and resumes them in time.
func TestCommandsReplaceHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		upgraded.Store(true)
		c, _ := countedCluster(t, 1, &upgraded)
		defer c.stopAll()
		leader, terms := c.leader(0), c.terms(1)
		heartbeats := func() (n uint64) {
			for _, p := range c.host(leader).allPeers() {
				p.beats.mu.Lock()
				n += p.beats.next
				p.beats.mu.Unlock()
			}
			return n
		}
		var before uint64
		for i := range 100 {
			if i == 10 {
				before = heartbeats()
			}
			c.mustPropose(leader, 0, 1, itoa(i)+"/")
			time.Sleep(50 * time.Millisecond)
		}
		if n := heartbeats() - before; n > 0 {
			t.Errorf("%d heartbeats beside the commands", n)
		}
		holdsFor(t, "the followers hear from their leader", 3*time.Second, c.hasRecentContact)
		if !slices.Equal(terms, c.terms(1)) {
			t.Error("there were elections")
		}
	})
}

// hasRecentContact reports whether no follower has waited longer than Raft and the batching may pause.
func (c *cluster) hasRecentContact() bool {
	for _, name := range c.names {
		for _, g := range c.host(name).all() {
			if g.sinceLeaderContact() > g.longestPause()+replyBatchDelay+heartbeatBatchDelay {
				return false
			}
		}
	}
	return true
}

// terms returns the term of each group at each node.
func (c *cluster) terms(groups int) (terms []uint64) {
	for _, name := range c.names {
		for i := range groups {
			terms = append(terms, c.host(name).group(uint32(i)).instance().CurrentTerm())
		}
	}
	return terms
}

// fakePeer is a node whose messages to and from host a are handled by the test.
type fakePeer struct {
	t    *testing.T
	to   net.Conn
	from *wire.Reader
}

// hostWithFakePeer returns a host a with a replica of group 1, and the other node x.
func hostWithFakePeer(t *testing.T) (*cluster, *fakePeer) {
	c := newCluster(t, nil, "a")
	ends := make(chan net.Conn, 1)
	c.config = func(cfg *Config) {
		cfg.Dial = func(context.Context, string, bool) (Stream, error) {
			a, b := net.Pipe()
			select {
			case ends <- b:
				return a, nil
			default:
				return nil, errors.New("x has a stream")
			}
		}
	}
	c.start("a", Group{ID: 1, Voters: []string{"a", "x"}})
	in, out := net.Pipe()
	go func() { _ = c.host("a").Serve("x", out) }()
	p := &fakePeer{t: t, to: in}
	p.send(&wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{Life: 1, Nonce: 1}}})
	_ = c.host("a").peer("x").send(&wire.RaftMessage{Group: 2}, false)
	p.from = wire.NewReader(<-ends, wire.NodeFrame)
	return c, p
}

func (p *fakePeer) send(m *wire.RaftMessage) {
	p.t.Helper()
	if _, err := p.to.Write(wire.AppendMessage(nil, m)); err != nil {
		p.t.Error(err)
	}
}

// receive returns the next heartbeat, AppendEntries or reply to one, skipping other messages.
func (p *fakePeer) receive() *wire.RaftMessage {
	p.t.Helper()
	for {
		m, err := p.from.Raft()
		if err != nil {
			p.t.Fatal(err)
		}
		if m.GetBeatReplies() != nil || m.GetAppendReply() != nil || m.GetBeats() != nil || m.GetAppend() != nil {
			return m
		}
	}
}

// The peer sends a heartbeat, an AppendEntries of the next term, and another heartbeat of the old
// term. The first must be accepted, the last rejected, and the replies must keep that order.
// Otherwise a deposed leader could believe that it is still the leader.
func TestHeartbeatRepliesKeepOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := hostWithFakePeer(t)
		defer c.stopAll()
		beat := func(id, term uint64) *wire.RaftMessage {
			return &wire.RaftMessage{Id: id, Body: &wire.RaftMessage_Beats{Beats: &wire.Beats{Beats: []*wire.Beat{{Group: 1, Term: term}}}}}
		}
		p.send(beat(100, 5))
		p.send(&wire.RaftMessage{Group: 1, Id: 7, Body: &wire.RaftMessage_Append{Append: &wire.AppendEntries{Term: 6}}})
		p.send(beat(101, 5))
		m := p.receive()
		if r := m.GetBeatReplies().GetReplies(); len(r) != 1 || m.Id != 100 || r[0].Offset != 0 || !r[0].Success || r[0].Term != 5 {
			t.Errorf("first answer: %v", m)
		}
		m = p.receive()
		if r := m.GetAppendReply(); m.Id != 7 || !r.GetSuccess() || r.GetTerm() != 6 {
			t.Errorf("second answer: %v", m)
		}
		m = p.receive()
		if r := m.GetBeatReplies().GetReplies(); len(r) != 1 || m.Id != 101 || r[0].Success || r[0].Term != 6 {
			t.Errorf("third answer: %v", m)
		}
	})
}

// A batched heartbeat is sent before any later entry or hint.
func TestBatchedHeartbeatsKeepSendOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := hostWithFakePeer(t)
		defer c.stopAll()
		x := c.host("a").peer("x")
		ended := make(chan error, 2)
		for _, bulk := range []bool{true, false} {
			x.beats.add(&wire.Beat{Group: 1, Term: 9}, time.Hour, func(_ *wire.BeatReply, _ time.Time, err error) { ended <- err })
			_ = x.send(appendMessage(1, 0, &raft.AppendEntriesRequest{Term: 9}), bulk)
			if m := p.receive(); len(m.GetBeats().GetBeats()) != 1 {
				t.Errorf("bulk %v: first came %v", bulk, m)
			}
			if m := p.receive(); m.GetAppend() == nil {
				t.Errorf("bulk %v: then came %v", bulk, m)
			}
		}
		for range 2 {
			if err := <-ended; !errors.Is(err, errTimeout) {
				t.Errorf("a heartbeat without an answer ends with %v", err)
			}
		}
	})
}
