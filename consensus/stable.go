package consensus

import (
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// stableStore keeps the term and the vote of one group.
//
// Raft writes the term of a vote and the candidate one after the other. A
// crash in between would leave the new term with the old candidate, and the
// node could vote twice in it. So the term is held back until the candidate
// comes, and both are written in one synced batch.
type stableStore struct {
	s     *store
	group uint32

	mu       sync.Mutex
	voteTerm uint64 // held back
}

var _ raft.StableStore = (*stableStore)(nil)

const (
	stableVersion  = 1
	currentTermKey = "CurrentTerm"
	voteTermKey    = "LastVoteTerm"
	voteCandKey    = "LastVoteCand"
)

func (t *stableStore) Set(k, value []byte) error {
	if string(k) != voteCandKey {
		return t.hideError(t.s.set(key(tableStable, t.group, string(k)), append([]byte{stableVersion}, value...)))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.vote(value)
}

// vote writes the term that is held back and the candidate; mu is held.
func (t *stableStore) vote(candidate []byte) error {
	b := t.s.db.NewBatch()
	_ = b.Set(key(tableStable, t.group, voteTermKey), stableUint64(t.voteTerm), nil)
	_ = b.Set(key(tableStable, t.group, voteCandKey), append([]byte{stableVersion}, candidate...), nil)
	return t.s.sync(b, t.group, t.raiseTerm(t.voteTerm))
}

func (t *stableStore) Get(k []byte) ([]byte, error) {
	value, ok, err := t.s.get(key(tableStable, t.group, string(k)))
	if err != nil || !ok {
		return nil, err
	}
	if err := checkVersion("raft term and vote", value, stableVersion); err != nil {
		return nil, t.s.fail(err)
	}
	return value[1:], nil
}

func (t *stableStore) SetUint64(k []byte, value uint64) error {
	if string(k) == voteTermKey {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.voteTerm = value
		return t.s.err()
	}
	if old, err := t.GetUint64(k); err == nil && old == value && value != 0 {
		return nil // Raft writes the term that it has just read, at each start
	}
	b := t.s.db.NewBatch()
	_ = b.Set(key(tableStable, t.group, string(k)), stableUint64(value), nil)
	return t.hideError(t.s.sync(b, t.group, t.raiseTerm(value)))
}

// raiseTerm returns a function that raises a watermark's term.
func (t *stableStore) raiseTerm(term uint64) func(*watermark) {
	return func(at *watermark) { at.term = max(at.term, term) }
}

// forfeitVotes ensures that this replica grants no vote up to and including term. Raft must not be
// running.
func (t *stableStore) forfeitVotes(term uint64) error {
	current, err := t.GetUint64([]byte(currentTermKey))
	if err != nil {
		return err
	}
	voted, err := t.GetUint64([]byte(voteTermKey))
	if err != nil {
		return err
	}
	if current < term {
		if err := t.SetUint64([]byte(currentTermKey), term); err != nil {
			return err
		}
	}
	if voted >= term {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.voteTerm = term
	return t.vote(nil) // matches no candidate
}

func (t *stableStore) GetUint64(k []byte) (uint64, error) {
	value, err := t.Get(k)
	if err != nil || value == nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, t.s.fail(fmt.Errorf("raft %s has an invalid length of %d bytes", k, len(value)))
	}
	return binary.BigEndian.Uint64(value), nil
}

// hideError hides a storage error from Raft, which panics if it cannot save a term. The store is
// already broken, so the node sends nothing more, and Config.Fatal ends the process with the cause
// instead of a stack trace.
func (t *stableStore) hideError(err error) error {
	if t.s.err() != nil {
		return nil
	}
	return err
}

func stableUint64(v uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{stableVersion}, v)
}
