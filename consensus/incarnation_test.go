package consensus

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// replace gives a node that is down another disk.
func (c *cluster) replace(name string, fs vfs.FS) { c.nodes[name].fs = fs }

func (c *cluster) copyOf(name string) vfs.FS {
	return memory(c.nodes[name].fs).CrashClone(vfs.CrashCloneCfg{})
}

// checkCatchUp starts b and c, which has lost data and must not help to elect b. It then starts a,
// and checks that c catches up.
func (c *cluster) checkCatchUp(t *testing.T, reason lossState, want []string) {
	t.Helper()
	c.start("b", threeVoters)
	c.start("c", threeVoters)
	if c.host("c").Status()[0].Doubt == "" && reason == lossEmpty {
		t.Error("c reports no data loss")
	}
	eventually(t, "c knows", func() bool { return c.lossOf("c") == reason.String() })
	holdsFor(t, "no leader without a", 20*time.Second, c.noLeader("b", "c"))
	if reason == lossStaleDisk {
		if err := c.host("c").Read(1, func(Reader) {}); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("read of an old disk: %v", err)
		}
	}
	// The loss state survives a restart.
	c.stop("c")
	c.start("c", threeVoters)
	holdsFor(t, "still no leader without a", 5*time.Second, c.noLeader("b", "c"))
	c.start("a", threeVoters)
	c.leader(1)
	eventually(t, "c has cleared its loss state", func() bool { return c.lossOf("c") == "" })
	eventually(t, "c has all commands", func() bool { return slices.Equal(history(t, c.host("c"), 1), want) })
	c.stop("a")
	c.mustPropose(c.leader(1), 1, 5, "after")
}

// TestOldDisk puts an old copy of a disk back.
func TestOldDisk(t *testing.T) {
	for name, between := range map[string]func(c *cluster){
		"after a start": func(c *cluster) { c.stop("c"); c.start("c", threeVoters) },
		"after a while": func(*cluster) { time.Sleep(incarnationInterval + time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, nil, "a", "b", "c")
				c.startAll(threeVoters)
				defer c.stopAll()
				c.mustPropose(c.leader(1), 1, 10, "m")
				time.Sleep(2 * time.Second)
				old := c.copyOf("c")
				between(c)
				c.mustPropose(c.leader(1), 1, 10, "n")
				time.Sleep(2 * time.Second)
				want := history(t, c.host(c.leader(1)), 1)
				c.stopAll()
				c.replace("c", old)
				c.checkCatchUp(t, lossStaleDisk, want)
			})
		})
	}
}

// TestEmptyDisk puts an empty disk into a voter.
func TestEmptyDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		c.mustPropose(c.leader(1), 1, 10, "m")
		time.Sleep(2 * time.Second)
		want := history(t, c.host("a"), 1)
		c.stopAll()
		c.replace("c", vfs.NewCrashableMem())
		c.checkCatchUp(t, lossEmpty, want)
		// A new group starts immediately.
		c.start("a", threeVoters)
		for _, name := range c.names {
			if err := c.host(name).Start(Group{ID: 2, Voters: threeVoters.Voters}); err != nil {
				t.Fatal(err)
			}
		}
		c.mustPropose(c.leader(2), 2, 5, "new")
	})
}

// A leader and a voter that lost its disk do not form a quorum.
func TestEmptyReplicaIsNotInQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		c.makeLeader("a")
		c.mustPropose("a", 1, 10, "m")
		time.Sleep(time.Second)
		c.isolate("b", true)
		c.stop("c")
		c.replace("c", vfs.NewCrashableMem())
		c.start("c", threeVoters)
		eventually(t, "c has what is committed", func() bool { return len(history(t, c.host("c"), 1)) == 10 })
		if c.host("a").Status()[0].State != "leader" {
			t.Fatal("a is no longer the leader")
		}
		r := &raft.AppendEntriesRequest{LeaderCommitIndex: 2, Entries: []*raft.Log{{Index: 2}, {Index: 3}}}
		g := c.host("c").group(1)
		if _, cut, err := g.filterRequest(g.lossState(), r); err != nil || !cut || len(r.Entries) != 1 {
			t.Errorf("uncommitted entries: cut %v, %d left, %v", cut, len(r.Entries), err)
		}
		if err := c.host("a").Barrier(context.Background(), 1); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("barrier: %v", err)
		}
		if _, err := c.propose("a", 1, "x"); err == nil {
			t.Error("acknowledged")
		}
		c.isolate("b", false)
		eventually(t, "c has cleared its loss state", func() bool { return c.lossOf("c") == "" })
		c.isolate("b", true)
		c.mustPropose(c.leader(1, "b"), 1, 1, "y")
	})
}

// A voter loses its disk while the leader that it elected is unreachable. It must not vote for
// another node.
func TestEmptyDiskDoesNotVoteTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		l := c.leader(1)
		c.mustPropose(l, 1, 10, "m")
		c.isolate("b", true)
		c.mustPropose(l, 1, 10, "n") // on a and c
		want := history(t, c.host("a"), 1)
		c.isolate("a", true)
		c.stop("c")
		c.replace("c", vfs.NewCrashableMem())
		c.isolate("b", false)
		c.isolate("a", true)
		c.start("c", threeVoters)
		holdsFor(t, "no leader but a", 30*time.Second, c.noLeader("b", "c"))
		c.isolate("a", false)
		c.leader(1)
		eventually(t, "c has cleared its loss state", func() bool { return c.lossOf("c") == "" })
		if got := history(t, c.host(c.leader(1)), 1); !slices.Equal(got, want) {
			t.Errorf("%d commands of %d", len(got), len(want))
		}
	})
}

// Serve rejects streams with an outdated incarnation or without a handshake.
func TestHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b")
		c.start("a")
		defer c.stopAll()
		serve := func(m *wire.RaftMessage) error {
			a, b := net.Pipe()
			end := make(chan error, 1)
			go func() { end <- c.host("a").Serve("b", &pipe{b}) }()
			if _, err := a.Write(wire.AppendMessage(nil, m)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			_ = a.Close()
			return <-end
		}
		handshake := func(number, nonce uint64) *wire.RaftMessage {
			return &wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{Life: number, Nonce: nonce}}}
		}
		for i, s := range []struct {
			number, nonce uint64
			old           bool
		}{{5, 1, false}, {5, 1, false}, {4, 1, true}, {5, 2, true}, {6, 2, false}, {5, 1, true}} {
			if err := serve(handshake(s.number, s.nonce)); errors.Is(err, ErrOldDisk) != s.old || !s.old && err != nil {
				t.Errorf("handshake %d: %v", i, err)
			}
		}
		if err := serve(preVote(1, 0, 1, 1, 1)); wire.Code(err) != wire.CodeProtocol {
			t.Errorf("no handshake: %v", err)
		}
		c.stop("a")
		c.start("a")
		if err := serve(handshake(5, 9)); !errors.Is(err, ErrOldDisk) {
			t.Errorf("after a start: %v", err)
		}
	})
}

func packer(dictionaries []uint32) *wire.Packer {
	p := new(wire.Packer)
	p.Agree(dictionaries)
	return p
}

func written(p *wire.Packer) []byte {
	return p.Append(nil, &wire.RaftMessage{Error: strings.Repeat("where are the packages installed? ", 20)})
}

// Messages to a peer use only the dictionaries named on its current stream. A peer on an older
// release names none.
func TestHandshakeNegotiatesDictionaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b")
		c.start("a")
		defer c.stopAll()
		h := c.host("a")
		for _, test := range []struct {
			names []uint32
			want  []uint32
		}{{h.handshake("b").GetLife().Dictionaries, wire.Dictionaries()}, {[]uint32{40000}, nil}, {nil, nil}} {
			a, b := net.Pipe()
			end := make(chan error, 1)
			go func() { end <- h.Serve("b", &pipe{b}) }()
			m := &wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{Life: 5, Nonce: 1, Dictionaries: test.names}}}
			if _, err := a.Write(wire.AppendMessage(nil, m)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if !bytes.Equal(written(h.peer("b").packer), written(packer(test.want))) {
				t.Errorf("a peer names dictionaries %d, but messages to it do not use %d", test.names, test.want)
			}
			_ = a.Close()
			<-end
			if !bytes.Equal(written(h.peer("b").packer), written(packer(nil))) {
				t.Error("a dictionary is still used after the stream ended")
			}
		}
	})
}

// A follower restarts while another is unreachable. The other learns the new incarnation when it
// returns, although followers exchange no Raft messages.
func TestIncarnationIsSentAfterPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		c.makeLeader("a")
		c.isolate("b", true)
		c.stop("c")
		c.start("c", threeVoters)
		time.Sleep(10 * time.Second)
		c.isolate("b", false)
		eventually(t, "b knows the incarnation of c", func() bool { return c.host("b").incarnations.get("c") == c.host("c").incarnation() })
	})
}

// A new incarnation is sent only after it is synced. Otherwise a power loss could reuse its number.
func TestIncarnationIsSentOnlyWhenDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		h := c.host("a")
		before, marks := h.incarnation().number, h.s.watermarks
		marks.writeSlot <- struct{}{} // simulate a write in progress
		done := make(chan struct{})
		go func() { marks.update(func() { marks.incarnation++ }); close(done) }()
		time.Sleep(time.Second)
		if now := h.incarnation().number; now != before {
			t.Errorf("incarnation %d is exposed before it is durable", now)
		}
		<-marks.writeSlot
		<-done
		if now := h.incarnation().number; now != before+1 {
			t.Errorf("the incarnation is %d, was %d", now, before)
		}
	})
}
