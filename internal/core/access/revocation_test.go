package access

import (
	"strconv"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

func TestPendingRevocationAppliesUntilItExpiresOrIsStored(t *testing.T) {
	var disconnects int
	s := &Service{columns: []Column{{Revoked: func(string, []directory.Expelled) int { disconnects++; return 0 }}}}
	revoked := directory.Expel("shop", "alice", 100, 200)
	s.pending.add(peerop.SessionRevocation{Expelled: revoked}, func() bool { return false })
	s.pending.add(peerop.SessionRevocation{Expelled: directory.Expel("shop", "bob", 100, 200)}, func() bool { return true })
	for _, c := range []struct {
		app, user string
		now, want int64
	}{{"shop", "alice", 200, 100}, {"shop", "alice", 201, 0}, {"shop", "bob", 150, 0}, {"other", "alice", 150, 0}} {
		if got := s.pending.latest(c.app, c.user, c.now); got != c.want {
			t.Errorf("latest(%q, %q, %d) = %d, want %d", c.app, c.user, c.now, got, c.want)
		}
	}
	if s.revocationStored(revoked); disconnects != 0 || len(s.pending.snapshot()) != 0 {
		t.Errorf("storing a pending revocation disconnected %d times and left %v", disconnects, s.pending.snapshot())
	}
	if s.revocationStored(directory.Expel("shop", "carol", 100, 200)); disconnects != 1 {
		t.Errorf("a revocation that was not pending disconnected %d times, want 1", disconnects)
	}
}

func TestPendingRevocationsRefuseAtTheLimit(t *testing.T) {
	var p pendingRevocations
	for i := range maxPendingRevocations {
		if err := p.checkSpace(); err != nil {
			t.Fatalf("with %d pending: %v", i, err)
		}
		p.add(peerop.SessionRevocation{ID: strconv.Itoa(i)}, func() bool { return false })
	}
	if list := p.snapshot(); list[0].ID != "0" || wire.Code(p.checkSpace()) != wire.CodePendingFull {
		t.Errorf("%d are pending, starting with %q; a further one gets %v", len(list), list[0].ID, p.checkSpace())
	}
}

func TestRepetitionOfAnErasure(t *testing.T) {
	for _, c := range []struct {
		name         string
		latest, made int64
		restarted    bool
		want         directory.Expelled
	}{
		{"without a restart", 9000, 9500, false, directory.Expelled{Before: 9500, Erasure: true}},
		{"the jump was right", 9000, 9500, true, directory.Expelled{Before: 9000, Erasure: true}},
		{"the jump was wrong", 9000, 5000, true, directory.Expelled{Before: 5000}},
		{"the clock was reset", 1000, 5000, true, directory.Expelled{Before: 5000}},
	} {
		r := undatedRevocation{Key: undatedKey{Erasure: true}, Guessed: 1000, Latest: c.latest, restarted: c.restarted}
		got := r.repetition(time.UnixMilli(c.made))
		if got.Before != c.want.Before || got.Erasure != c.want.Erasure {
			t.Errorf("%s: got %+v, want %+v", c.name, got.Expelled, c.want)
		}
	}
}
