package incoming

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
	"github.com/starling-im/starling/room"
)

// Monitors post most during an outage, and many take the status 429 as final. So posts above a webhook's rate
// share a message. Their requests wait until it is committed, because "ok" must mean that nothing can be lost.

const (
	// A webhook may send messageBurst messages through a node, and then one per messageInterval.
	messageBurst, messageInterval = 100, time.Second
	// maxBatchDelay limits the wait for a message's turn, and leaves the rest of postTimeout for its send.
	maxBatchDelay = 4 * time.Second
	postSeparator = "\n\n"
)

// A batch is the posts that share one message.
type batch struct {
	post   slacktext.Post // the posts so far, combined; guarded by batches.mu while the batch is open
	count  int
	done   chan struct{}
	answer answer // set before done is closed
}

// batches has each webhook's batch that still takes posts, by the webhook's ID.
type batches struct {
	mu   sync.Mutex
	open map[string]*batch
}

// add combines a post with the earlier ones, if the message has room for it.
func (b *batch) add(next slacktext.Post) bool {
	post := b.post
	mentions := slices.Concat(post.Mentions, next.Mentions)
	slices.Sort(mentions)
	mentions = slices.Compact(mentions)
	if len(post.Text)+len(postSeparator)+len(next.Text) > room.ContentBytes || len(mentions) > room.MentionedUsers {
		return false
	}
	reachesAbsent := func(p slacktext.Post) bool { return p.Everyone && !p.Here }
	b.post = slacktext.Post{Text: post.Text + postSeparator + next.Text, Mentions: mentions}
	b.post.Everyone = post.Everyone || next.Everyone
	b.post.Here = b.post.Everyone && !reachesAbsent(post) && !reachesAbsent(next)
	if post.Color == next.Color {
		b.post.Color = post.Color
	}
	b.count++
	return true
}

// publish sends a post at once, or above the webhook's rate together with others.
func (s *Service) publish(ctx context.Context, app string, h webhook, post slacktext.Post) answer {
	s.batches.mu.Lock()
	if b := s.batches.open[h.ID]; b != nil && b.add(post) {
		s.batches.mu.Unlock()
		<-b.done // the batch's first request is older, so its deadline comes first
		return s.answerFor(ctx, app, h, b, post)
	}
	delay, allowed := s.messages.Reserve(h.ID, maxBatchDelay)
	if !allowed {
		s.batches.mu.Unlock()
		return tooOften
	}
	if delay == 0 {
		s.batches.mu.Unlock()
		return s.sendPost(ctx, app, h, post)
	}
	b := &batch{post: post, count: 1, done: make(chan struct{})}
	s.batches.open[h.ID] = b
	s.batches.mu.Unlock()
	s.sendBatch(ctx, app, h, b, delay)
	return s.answerFor(ctx, app, h, b, post)
}

// answerFor returns the answer to one post of a finished batch. A filter may have objected to another post
// only, so each post of a refused batch is sent alone.
func (s *Service) answerFor(ctx context.Context, app string, h webhook, b *batch, post slacktext.Post) answer {
	if b.count > 1 && (b.answer == prohibited || b.answer == invalid) {
		return s.sendPost(ctx, app, h, post)
	}
	return b.answer
}

// sendBatch waits for a batch's turn and sends it. It runs in the batch's first request.
func (s *Service) sendBatch(ctx context.Context, app string, h webhook, b *batch, delay time.Duration) {
	defer close(b.done)
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline) // others wait, if this client leaves
	defer cancel()
	backoff.Sleep(ctx, delay)

	s.batches.mu.Lock()
	if s.batches.open[h.ID] == b {
		delete(s.batches.open, h.ID)
	}
	s.batches.mu.Unlock()

	b.answer = s.sendPost(ctx, app, h, b.post)
}
