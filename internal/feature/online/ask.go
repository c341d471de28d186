package online

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/mesh"
)

// Requests start askInterval apart, unless the last had fullBatch users.
const askInterval, fullBatch = 50 * time.Millisecond, 64

// scope selects the nodes that are asked for the sessions of an app's users. Those of sites always are.
// If home is set, the only others are those in home, away and this node's region: a session elsewhere
// is rare, and only makes a notification come early.
type scope struct {
	app, home, away string
	onlySites       bool
}

func (s *Service) askNodes(in scope, users []string) []string {
	regions := []string{s.cfg.Cluster.Region, in.home, in.away}
	selected := func(m mesh.Member) bool {
		inScope := in.home == "" || slices.Contains(regions, m.Region)
		return m.Site || inScope && !in.onlySites
	}
	args := peerop.ConnectedUsersArgs{App: in.app, Users: users}
	connected, _ := query.GatherAmong(s.cfg.Tasks.Context(), s.cfg.Registry, peerop.ConnectedUsers, args, selected)
	return connected
}

// asker asks nodes whether users have a session. One request per scope is under way at a
// time, and the users who arrive meanwhile share the next.
type asker struct {
	// connected returns those of the users who have a session. A node that does not answer counts
	// as having none.
	connected func(in scope, users []string) []string
	queues    tasks.Batches[scope, question]
}

type question struct {
	user   string
	online chan bool
}

// online reports whether a user has a session on any node of a scope.
func (p *asker) online(ctx context.Context, in scope, user string) (bool, error) {
	q := question{user, make(chan bool, 1)}
	p.queues.Add(in, q)
	select {
	case online := <-q.online:
		return online, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

func (p *asker) answerAll(in scope, queue []question) {
	var requests sync.WaitGroup
	for batch := range slices.Chunk(queue, hook.UsersAsked) {
		requests.Go(func() { p.answer(in, batch) })
	}
	if len(queue) < fullBatch {
		backoff.Sleep(context.Background(), askInterval) // too short to delay a shutdown
	}
	requests.Wait()
}

func (p *asker) answer(in scope, batch []question) {
	users := make([]string, len(batch))
	for i, q := range batch {
		users[i] = q.user
	}
	connected := p.connected(in, users)
	for _, q := range batch {
		q.online <- slices.Contains(connected, q.user)
	}
}
