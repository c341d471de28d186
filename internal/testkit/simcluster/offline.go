package simcluster

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
)

// Site is a three-region mesh in which gru can be partitioned. Its users send to a remote room,
// each from a separate device.
type Site struct {
	*World
	Users []*client.Client
	work  sync.WaitGroup

	mu                  sync.Mutex
	Accepted, Committed int
	failed              []error
}

const (
	Afar  = "~fra/ward"
	Local = "~gru/ward"
)

// NewSite returns a started cluster of three regions, with users in the last.
func NewSite(t *testing.T, users int) *Site {
	s := &Site{World: NewWorld(t, "fra", "iad", "gru")}
	s.Survive = geo.SurviveNode // rooms stay in their home region
	for _, p := range s.Peers {
		s.Start(p.ID)
	}
	for i := range users {
		s.Users = append(s.Users, s.Dial(fmt.Sprint("user-", i), 2))
	}
	_, err := s.Users[0].Publish(t.Context(), client.Message{Room: "~fra/first", Content: "hello"})
	OK(t, err) // fra has a leader, so nothing is accidentally accepted as pending there
	return s
}

func (s *Site) Cut() {
	s.Net.Cut([]string{s.Host("gru-1")}, []string{s.Host("fra-1"), s.Host("iad-1")})
}
func (s *Site) Heal() { s.Net.Heal() }

// Say sends n messages per user concurrently and returns when all are durable.
func (s *Site) Say(what string, n int) {
	var safe sync.WaitGroup
	for u, c := range s.Users {
		for i := range n {
			safe.Add(1)
			s.work.Add(1)
			m := client.Message{Room: Afar, ID: fmt.Sprintf("%d-%s-%05d", u, what, i), Content: fmt.Sprint("number ", i), Level: client.LevelAccepted}
			m.Settled = func(a client.Ack, err error) {
				defer s.work.Done()
				s.note(a, err)
			}
			c.Send(s.T.Context(), m, func(a client.Ack, err error) {
				defer safe.Done()
				s.note(a, err)
				if err != nil || a.Level == client.LevelCommitted {
					s.work.Done()
				}
			})
		}
	}
	safe.Wait()
}

func (s *Site) note(a client.Ack, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
		s.failed = append(s.failed, err)
	case a.Level == client.LevelAccepted:
		s.Accepted++
	default:
		s.Committed++
	}
}

// Wait waits until every send has a final result.
func (s *Site) Wait() {
	s.T.Helper()
	done := make(chan struct{})
	go func() {
		s.work.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(OpenWithin):
		s.T.Fatalf("some messages have no end %v after the cut", OpenWithin)
	}
}

// Judge checks that the room has every message once and in per-user order, and that all but the
// last unheard were reported as committed.
func (s *Site) Judge(want, unheard int) {
	s.T.Helper()
	s.mu.Lock()
	s.T.Logf("%d accepted first, %d committed", s.Accepted, s.Committed)
	if len(s.failed) > 0 || s.Committed != want-unheard {
		s.T.Errorf("%d of %d were committed, %d failed: %v", s.Committed, want-unheard, len(s.failed), s.failed[:min(3, len(s.failed))])
	}
	s.mu.Unlock()
	reader := s.Dial("reader", 0)
	defer reader.Close()
	seen, last := map[string]bool{}, map[string]string{}
	for after, more := uint64(0), true; more; {
		page, err := reader.History(s.T.Context(), Afar, after, 0, client.Linearizable())
		OK(s.T, err)
		for _, e := range page.Events {
			after = e.Seq
			user, n, _ := strings.Cut(e.ID, "-")
			if seen[e.ID] || n <= last[user] {
				s.T.Fatalf("%s comes after %s", e.ID, last[user])
			}
			seen[e.ID], last[user] = true, n
		}
		more = page.More
	}
	if len(seen) != want {
		s.T.Errorf("the room has %d messages, want %d", len(seen), want)
	}
}

func (s *Site) End() {
	for _, c := range s.Users {
		_ = c.Close()
	}
	s.StopAll()
}
