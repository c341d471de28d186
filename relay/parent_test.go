package relay

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

// wrongHeadFeed is a feed whose upstream node reports a wrong head.
type wrongHeadFeed struct {
	store
	lie uint64
}

func (l *wrongHeadFeed) Run(ctx context.Context, id room.ID, _ Duty, _ func() (uint64, bool)) {
	l.hub.Begin(id, l.lie, 1)
	<-ctx.Done()
}

// A subscriber gets every seq once, even if the upstream node reports a wrong head, skips events
// and repeats others.
func TestFault14ParentLies(t *testing.T) {
	for name, lie := range map[string]uint64{"too high": 1000, "too low": 3, "nothing": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &wrongHeadFeed{lie: lie}
				l.hub = NewHub(HubConfig{Feed: l})
				defer l.hub.Close()
				for range 10 {
					l.apply(theRoom, 10)
				}
				p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: l.hub, Backend: new(backend)})
				p.send(follow(1, 0))
				if f := p.recv().GetFollowed(); f == nil {
					t.Fatal("no Followed frame")
				}
				sendDone := make(chan struct{})
				defer func() { <-sendDone }()
				go func() {
					defer close(sendDone)
					for seq := uint64(11); seq <= 61; seq++ {
						e := event(seq, 10)
						l.mu.Lock()
						l.events = append(l.events, e)
						l.mu.Unlock()
						if seq%3 != 0 { // the parent leaves some out, and repeats others
							l.hub.Append(theRoom, seq, e)
						}
						if seq%5 == 0 {
							l.hub.Append(theRoom, seq-2, l.events[seq-3])
						}
						time.Sleep(50 * time.Millisecond)
					}
				}()
				began := time.Now()
				for next := uint64(1); next <= 61; {
					for _, e := range p.recv().GetEvents().GetEvents() {
						if e.Seq != next {
							t.Fatalf("seq %d where %d belongs", e.Seq, next)
						}
						next++
					}
				}
				if took := time.Since(began); took > 50*50*time.Millisecond+2*readRetryDelay {
					t.Errorf("all there after %v", took)
				}
				_ = p.conn.Close()
				<-p.end
			})
		})
	}
}
