package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// lagInterval is how often a leader measures how far the other replicas are behind.
const lagInterval = 10 * time.Second

// lagTracker notices the replicas that do not catch up. It is empty on a follower.
type lagTracker struct {
	mu       sync.Mutex
	measured time.Time
	last     uint64 // the log's last index at that time
	behind   map[string]lag
}

// lag describes a replica that lacks entries which are older than lagInterval.
type lag struct {
	lacks, least uint64 // entries, at the last measurement and at the best
	falls        int    // consecutive measurements at which it lacked fewer
	gainedAt     time.Time
	firstCopy    int // the number of the first snapshot that it was sent since
}

// steadyFalls is more than a repeated snapshot causes.
const steadyFalls = 3

// next returns the lag after another measurement. A first snapshot counts as gaining, and a repeated one does not.
func (l lag) next(lacks uint64, p replicaProgress, now time.Time) lag {
	if l.falls++; lacks >= l.lacks {
		l.falls = 0
	}
	if l.lacks = lacks; l.gainedAt.IsZero() || lacks < l.least || l.falls >= steadyFalls {
		l.least, l.gainedAt = lacks, now
	}
	if p.copying && (l.firstCopy == 0 || l.firstCopy == p.copies) {
		l.firstCopy, l.gainedAt = p.copies, now
	}
	return l
}

func (g *group) measureLags() {
	t, r, now := &g.lags, g.instance(), time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.State() != raft.Leader {
		t.behind, t.last = nil, 0
		return
	}
	if now.Sub(t.measured) < lagInterval {
		return
	}
	last, term, behind := r.LastIndex(), r.CurrentTerm(), map[string]lag{}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		p := g.trans.progress.get(string(s.ID), term)
		present := p.copying || now.Sub(p.lastContact) < 2*meteredTimeout
		if present && p.match < t.last {
			behind[string(s.ID)] = t.behind[string(s.ID)].next(last-p.match, p, now)
		}
	}
	t.measured, t.last, t.behind = now, last, behind
}

func (t *lagTracker) notGainingFor(node string) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, ok := t.behind[node]; ok {
		return t.measured.Sub(l.gainedAt)
	}
	return 0
}
