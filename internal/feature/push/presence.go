package push

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/hook"
)

// presence asks all nodes whether users have a session. One request per app is under way at a
// time, and the users who arrive meanwhile share the next.
type presence struct {
	// connected returns those of the users who have a session. A node that does not answer counts
	// as having none.
	connected func(app string, users []string) []string
	spawn     func(func())

	mu     sync.Mutex
	queues map[string][]presenceQuery // an app has an entry while its requests run
}

type presenceQuery struct {
	user   string
	online chan bool
}

// online reports whether a user has a session on any node.
func (p *presence) online(ctx context.Context, app, user string) (bool, error) {
	q := presenceQuery{user, make(chan bool, 1)}
	p.mu.Lock()
	queue, running := p.queues[app]
	p.queues[app] = append(queue, q)
	p.mu.Unlock()
	if !running {
		p.spawn(func() { p.drain(app) })
	}
	select {
	case online := <-q.online:
		return online, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

func (p *presence) drain(app string) {
	for queue := p.take(app); len(queue) > 0; queue = p.take(app) {
		var requests sync.WaitGroup
		for batch := range slices.Chunk(queue, hook.UsersAsked) {
			requests.Go(func() { p.answer(app, batch) })
		}
		requests.Wait()
	}
}

// take empties an app's queue. If it is empty already, the app's requests end.
func (p *presence) take(app string) []presenceQuery {
	p.mu.Lock()
	defer p.mu.Unlock()
	queue := p.queues[app]
	if p.queues[app] = nil; len(queue) == 0 {
		delete(p.queues, app)
	}
	return queue
}

func (p *presence) answer(app string, batch []presenceQuery) {
	users := make([]string, len(batch))
	for i, q := range batch {
		users[i] = q.user
	}
	connected := p.connected(app, users)
	for _, q := range batch {
		q.online <- slices.Contains(connected, q.user)
	}
}
