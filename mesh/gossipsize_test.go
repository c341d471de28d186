package mesh

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// fullGossip fills every packet with a broadcast, and records the largest packet instead of sending it.
type fullGossip struct {
	memberlist.NodeAwareTransport
	memberlist.Delegate
	mu      sync.Mutex
	largest int
}

func (*fullGossip) GetBroadcasts(overhead, limit int) [][]byte {
	return [][]byte{make([]byte, limit-overhead)}
}

func (f *fullGossip) WriteToAddress(b []byte, _ memberlist.Address) (time.Time, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.largest = max(f.largest, len(b))
	return time.Now(), nil
}

// A receiver cuts a longer packet off, and then reports its sender for having another key.
func TestGossipPacketsFitTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, network := newSimCluster(t, simnet.Options{}), new(memberlist.MockNetwork)
		a := start(t, w.config("a", addrA))
		var full *fullGossip
		var lists []*memberlist.Memberlist
		for _, name := range []string{"x", "y"} {
			full = &fullGossip{NodeAwareTransport: network.NewTransport(name), Delegate: a.gossip}
			conf := a.gossipConfig(full)
			conf.Name, conf.Delegate, conf.Events, conf.Alive, conf.Ping = name, full, nil, nil, nil
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			lists = append(lists, list)
		}
		if _, err := lists[1].Join([]string{"x/" + lists[0].LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for _, list := range lists {
			_ = list.Shutdown()
		}
		time.Sleep(time.Minute) // running probes time out
		full.mu.Lock()
		defer full.mu.Unlock()
		if full.largest > gossipPacket || full.largest < gossipPacket-gossipOverrun {
			t.Errorf("the largest packet has %d bytes; the limit is %d", full.largest, gossipPacket)
		}
	})
}
