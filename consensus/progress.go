package consensus

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// progress is a leader's record of the other replicas, built from their AppendEntries responses.
type progress struct {
	mu      sync.Mutex
	term    uint64
	nodes   map[string]*replicaProgress
	changed chan struct{} // closed by the next successful response; nil without waiters
}

// replicaProgress is the replication state of one replica. It is valid for one term only, because
// another leader may have removed entries.
type replicaProgress struct {
	since       time.Time // first success after the last failure; zero after a failure
	lastContact time.Time // time of the last response
	match       uint64    // the last entry it is known to have
	copied      uint64    // the index of the snapshot that it is sent or was just sent; else 0
	copying     bool
	copies      int // snapshots begun
	backlog     int // the size up to which a request is filled with committed entries
	// retry is the entry before the first pipelined request that has failed; else 0. Raft continues
	// there, even if later requests have succeeded.
	retry uint64
}

// base returns the entry after which the replica continues, or 0 if that is unknown.
func (n replicaProgress) base() uint64 { return cmp.Or(n.copied, min(n.retry, n.match), n.match) }

// update changes a replica's progress, unless the term is over.
func (p *progress) update(node string, term uint64, change func(*replicaProgress)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[node]; n != nil && term == p.term {
		change(n)
	}
}

// observe records a replica's response.
func (p *progress) observe(node string, r *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Term > p.term {
		p.term, p.nodes = r.Term, map[string]*replicaProgress{}
	}
	if r.Term < p.term {
		return
	}
	n := p.nodes[node]
	if n == nil {
		n = &replicaProgress{}
		p.nodes[node] = n
	}
	if err == nil {
		n.lastContact = time.Now()
	}
	if err != nil || !resp.Success {
		n.since = time.Time{}
		return
	}
	if n.since.IsZero() {
		n.since = n.lastContact
	}
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
	if k := len(r.Entries); k > 0 {
		n.match, n.copied = r.Entries[k-1].Index, 0
	} else if r.PrevLogEntry > 0 {
		n.match, n.copied = r.PrevLogEntry, 0
	}
}

// next returns a channel that is closed when a replica may have advanced.
func (p *progress) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}

// get returns a replica's progress in a term.
func (p *progress) get(node string, term uint64) replicaProgress {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[node]; n != nil && term == p.term {
		return *n
	}
	return replicaProgress{}
}

// Replica describes one member of a group. The leader fills in Match, Heard and Doubtful for all
// members; any other node does so only for itself.
type Replica struct {
	Node  string
	Voter bool
	// Match is the index of the last entry that the replica is known to have, or 0 if unknown.
	Match uint64
	// Heard is when the replica last responded to the leader, or zero if it has not in this term.
	// For a lazy learner that has answered the last request, it is the current time.
	Heard time.Time
	// Doubtful reports that the replica may have lost acknowledged writes; see Status.Doubt.
	Doubtful bool
	// NotGainingFor is how long the replica has been behind without getting closer, although it responds.
	NotGainingFor time.Duration
}

// replicas lists the newest configuration of which this node knows.
func (g *group) replicas(r *instance) []Replica {
	var all []Replica
	term, leads := r.CurrentTerm(), r.State() == raft.Leader
	for _, s := range r.GetConfiguration().Configuration().Servers {
		at := Replica{Node: string(s.ID), Voter: s.Suffrage == raft.Voter}
		switch {
		case at.Node == g.h.cfg.Node:
			at.Match, at.Heard, at.Doubtful = r.LastIndex(), time.Now(), g.lossState() != lossNone
		case leads:
			n := g.trans.progress.get(at.Node, term)
			at.Match, at.Heard, at.Doubtful = n.match, n.lastContact, g.trans.catchingUp.has(at.Node)
			at.NotGainingFor = g.lags.notGainingFor(at.Node)
			if g.inLazyContact(at.Node, term) {
				at.Heard = time.Now()
			}
		}
		all = append(all, at)
	}
	return all
}

// reachable reports whether the replica can count toward a quorum: it responded recently and
// reports no data loss.
func (r Replica) reachable() bool { return !r.Doubtful && time.Since(r.Heard) < reachableTimeout }

// caughtUp reports whether the replica is reachable and lags last by at most behind entries.
func (r Replica) caughtUp(last, behind uint64) bool {
	return r.reachable() && r.Match > 0 && r.Match+behind >= last
}

// String describes the replica's node and replication progress, for error messages.
func (r Replica) String() string {
	switch {
	case r.Doubtful:
		return r.Node + " (may have lost entries)"
	case r.Heard.IsZero():
		return r.Node + " (has not responded yet)"
	}
	return fmt.Sprintf("%s (has entry %d, responded %v ago)", r.Node, r.Match, time.Since(r.Heard).Round(time.Millisecond))
}

// find returns the replica of a node.
func find(all []Replica, node string) (Replica, bool) {
	i := slices.IndexFunc(all, func(r Replica) bool { return r.Node == node })
	if i < 0 {
		return Replica{}, false
	}
	return all[i], true
}
