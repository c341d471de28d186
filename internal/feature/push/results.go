package push

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// maxUserResults and maxResultAge limit the results that are listed for a user.
	maxUserResults = 20
	maxResultAge   = 24 * time.Hour
	// maxResults limits the results in a node's memory.
	maxResults = 64 << 10
)

// recipient names a user by the hash that revocations use.
type recipient struct{ app, userHash string }

func recipientOf(app, user string) recipient {
	return recipient{app, directory.Expel(app, user, 0, 0).User}
}

// resultLog keeps the providers' latest answers, without rooms, senders or texts. It has two
// generations, and drops the older when the newer is full. The zero value is ready to use.
type resultLog struct {
	mu           sync.Mutex
	newer, older map[recipient][]admin.PushResult // oldest first
	added        int                              // to newer
}

func (l *resultLog) add(to recipient, r admin.PushResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.newer == nil || l.added == maxResults/2 {
		l.newer, l.older, l.added = map[recipient][]admin.PushResult{}, l.newer, 0
	}
	results := l.newer[to]
	if len(results) == maxUserResults {
		results = slices.Delete(results, 0, 1)
	} else {
		l.added++
	}
	l.newer[to] = append(results, r)
}

func (l *resultLog) of(to recipient) []admin.PushResult {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.older[to], l.newer[to])
}

func (l *resultLog) forget(to recipient) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.newer, to)
	delete(l.older, to)
}

func (l *resultLog) endApp(app string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ofApp := func(to recipient, _ []admin.PushResult) bool { return to.app == app }
	maps.DeleteFunc(l.newer, ofApp)
	maps.DeleteFunc(l.older, ofApp)
}

func describeResult(start time.Time, d device, n provider.Notification, r provider.Result) admin.PushResult {
	kind := "alert"
	switch {
	case n.Clear:
		kind = "clear"
	case n.Room == "":
		kind = "test"
	}
	return admin.PushResult{TimeMs: start.UnixMilli(), Device: d.name, Provider: d.Provider, Outcome: string(r.Outcome), Reason: r.Reason, Kind: kind}
}

// forgetResults drops this node's results and delivery state for users whose sessions are revoked.
func (s *Service) forgetResults(app string, revoked []directory.Expelled) (closed int) {
	for _, e := range revoked {
		user := recipient{app, e.User}
		s.results.forget(user)
		s.memory.dropIf(func(st *inboxState) bool { return st.owner == user })
	}
	return 0
}

// listResults handles admin.PushResults. It asks all nodes, because any node sends tests, and an
// inbox changes its leader.
func (s *Service) listResults(ctx context.Context, p relay.Peer, a admin.PushResultsArgs) ([]admin.PushResult, error) {
	if err := checkName("user ID", a.User); err != nil {
		return nil, err
	}
	all := query.Gather(ctx, s.cfg.Registry, peerop.PushResults, peerop.PushResultsArgs{App: p.App, User: a.User})
	// A node may have missed a revocation, or have been waiting for a provider at that time.
	now := s.cfg.Cluster.Now().UnixMilli()
	since := max(now-maxResultAge.Milliseconds(), s.cfg.Access.RevokedAt(p.App, a.User).UnixMilli())
	all = slices.DeleteFunc(all, func(r admin.PushResult) bool { return r.TimeMs <= since })
	slices.SortStableFunc(all, func(a, b admin.PushResult) int { return cmp.Compare(b.TimeMs, a.TimeMs) })
	return append([]admin.PushResult{}, all[:min(len(all), maxUserResults)]...), nil
}

// localResults handles peerop.PushResults.
func (s *Service) localResults(_ context.Context, _ relay.Peer, a peerop.PushResultsArgs) ([]admin.PushResult, error) {
	return s.results.of(recipientOf(a.App, a.User)), nil
}
