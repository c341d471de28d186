package messaging_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// countedMessage is a message in a naive model of a room.
type countedMessage struct {
	seq, thread       uint64
	author, text      string
	mentions, deleted bool // mentions: it mentions bob
	expires           time.Time
}

func (m *countedMessage) exists() bool {
	return !m.deleted && (m.expires.IsZero() || m.expires.After(time.Now()))
}

// recount returns what bob's conversation list must show after he has read up to a seq.
func recount(messages []*countedMessage, read uint64) string {
	unread, mentions, preview := 0, 0, ""
	for _, m := range messages {
		if !m.exists() {
			continue
		}
		if m.thread == 0 {
			preview = m.text
		}
		if m.seq > read && m.author != "bob" && m.thread == 0 {
			unread++
		}
		if m.seq > read && m.author != "bob" && m.mentions {
			mentions++
		}
	}
	return fmt.Sprintf("unread %d, badge %d, mentions %d, preview %q", unread, unread, mentions, preview)
}

// countedRoom applies random operations to a room through the HTTP API, and to its model.
type countedRoom struct {
	t        *testing.T
	api      *simcluster.Backend
	random   *rand.Rand
	messages []*countedMessage
	read     uint64
}

func (r *countedRoom) step(n int) {
	ctx, text := r.t.Context(), fmt.Sprint("text ", n)
	mentions := []*apiv1.Mentions{nil, {}, {Users: []string{"bob"}}}[r.random.IntN(3)]
	var target *countedMessage
	if len(r.messages) > 0 {
		target = r.messages[len(r.messages)-1-r.random.IntN(min(len(r.messages), 6))]
	}
	var err error
	switch op := r.random.IntN(12); {
	case op == 0 && n > 0:
		_, err = r.api.UpdateConversation(ctx, &apiv1.UpdateConversationRequest{User: "bob", Room: "team", ReadAll: true})
		r.read = r.messages[len(r.messages)-1].seq
	case op <= 2 && target != nil && target.exists():
		_, err = r.api.RecallMessage(ctx, &apiv1.RecallMessageRequest{Room: "team", Seq: target.seq})
		target.deleted = true
	case op <= 5 && target != nil && target.exists():
		_, err = r.api.EditMessage(ctx, &apiv1.EditMessageRequest{Room: "team", Seq: target.seq, ActAs: target.author, Content: text, Mentions: mentions})
		if target.text = text; mentions != nil {
			target.mentions = len(mentions.Users) > 0
		}
	default:
		m := &countedMessage{author: []string{"alice", "alice", "bob"}[r.random.IntN(3)], text: text, mentions: len(mentions.GetUsers()) > 0}
		send := &apiv1.SendMessageRequest{Room: "team", ActAs: m.author, Content: text, Mentions: mentions}
		if op == 6 {
			send.TtlS, m.expires = 2, time.Now().Add(2*time.Second)
		} else if op <= 8 && target != nil && target.exists() && target.thread == 0 {
			send.Thread, m.thread = target.seq, target.seq
		}
		var ack *apiv1.Ack
		ack, err = r.api.SendMessage(ctx, send)
		m.seq = ack.GetSeq()
		r.messages = append(r.messages, m)
	}
	ok(r.t, err)
}

// Unread counts, mentions, previews and badges equal a naive recount after any mix of sends,
// threads, edits, deletions, expiry and "mark all read".
func TestCountersEqualRecount(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		simcluster.CreateGroup(t, server, connect(w, "alice", 0), "team", "bob")
		r := &countedRoom{t: t, api: w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0), random: rand.New(rand.NewPCG(seed, 6))}
		for n := range 150 {
			if r.step(n); n%5 != 4 {
				continue
			}
			time.Sleep(6 * time.Second) // messages expire, and inboxes catch up
			list, err := r.api.ListConversations(t.Context(), &apiv1.ListConversationsRequest{User: "bob"})
			ok(t, err)
			c := list.Conversations[0]
			got := fmt.Sprintf("unread %d, badge %d, mentions %d, preview %q", c.Unread, list.Unread, c.Mentions, c.Last.GetContent())
			if want := recount(r.messages, r.read); got != want {
				t.Fatalf("after step %d: %s\nwant %s", n, got, want)
			}
		}
	})
}
