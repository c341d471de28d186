package missed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// queueRecord names the record in room.RecordNotifications that has the JSON of a queue.
	queueRecord = "missed"
	// A queue keeps the newest maxMessages of each of the last maxConversations, in at most maxQueueBytes.
	// If it has to drop any, the mail says that there are more.
	maxMessages, maxConversations, maxQueueBytes = 8, 25, 16 << 10
	// maxConflicts limits how often a change of a queue is tried while others get in first.
	maxConflicts = 8
)

// queue is what waits for a user's next mail. It has no content of rooms. Its JSON is a stored format.
type queue struct {
	// Secret signs the user's unsubscribe links.
	Secret string `json:"secret"`
	// Mailed is the time of the last mail, in Unix milliseconds.
	Mailed int64 `json:"mailed,omitzero"`
	// Conversations are in the order of their last handovers. They stay after the mail, to recognize repeats.
	Conversations []conversation `json:"conversations,omitempty"`
	// Dropped reports that an unread conversation did not fit.
	Dropped bool `json:"dropped,omitzero"`
}

// conversation is a queue's part for one room.
type conversation struct {
	Room     string      `json:"room"`
	Messages []reference `json:"messages,omitempty"`
	// LastTS and LastEvent identify the newest message that was handed over. A seq alone would not do,
	// because a room that has lost events uses theirs again.
	LastTS    int64  `json:"last_ts"`
	LastEvent uint64 `json:"last_event"`
}

// reference is a message that causes a mail if it is still unread at Due, in Unix milliseconds.
type reference struct {
	peerop.MissedMessage
	Due int64 `json:"due"`
}

// selection has some of a queue's references, by room.
type selection map[string][]reference

// newest returns the last maxMessages of a list.
func newest[T any](messages []T) []T { return messages[max(0, len(messages)-maxMessages):] }

// add appends the references that are no repeats.
func (q *queue) add(name string, references []reference) {
	c := conversation{Room: name}
	at := slices.IndexFunc(q.Conversations, func(other conversation) bool { return other.Room == name })
	if at >= 0 {
		c = q.Conversations[at]
	}
	references = slices.DeleteFunc(references, func(m reference) bool {
		return m.TS < c.LastTS || m.TS == c.LastTS && m.Event <= c.LastEvent
	})
	if len(references) == 0 {
		return
	}
	last := references[len(references)-1]
	all := slices.Concat(c.Messages, references)
	c.Messages, c.LastTS, c.LastEvent = newest(all), last.TS, last.Event
	// Otherwise a steady stream of messages would put the mail off for ever.
	c.Messages[0].Due = min(c.Messages[0].Due, all[0].Due)
	if at >= 0 {
		q.Conversations = slices.Delete(q.Conversations, at, at+1)
	}
	q.Conversations = append(q.Conversations, c)
	for len(q.Conversations) > maxConversations || len(q.Conversations) > 1 && len(q.encode()) > maxQueueBytes {
		q.dropOldest()
	}
}

// dropOldest prefers a conversation in which nothing waits.
func (q *queue) dropOldest() {
	at := slices.IndexFunc(q.Conversations, func(c conversation) bool { return len(c.Messages) == 0 })
	if at < 0 {
		next := &q.Conversations[1].Messages[0]
		next.Due = min(next.Due, q.Conversations[0].Messages[0].Due) // as in add
		at, q.Dropped = 0, true
	}
	q.Conversations = slices.Delete(q.Conversations, at, at+1)
}

// remove deletes references.
func (q *queue) remove(finished selection) {
	waiting := false
	for i := range q.Conversations {
		c := &q.Conversations[i]
		c.Messages = without(c.Messages, finished[c.Room])
		waiting = waiting || len(c.Messages) > 0
	}
	q.Dropped = q.Dropped && waiting
}

// without returns a copy of references without some of them.
func without(references, some []reference) []reference {
	return slices.DeleteFunc(slices.Clone(references), func(m reference) bool {
		return slices.ContainsFunc(some, func(other reference) bool { return other.MissedMessage == m.MissedMessage })
	})
}

// add notes references of a room, if there are any.
func (s selection) add(name string, references []reference) {
	if len(references) > 0 {
		s[name] = append(s[name], references...)
	}
}

func (q *queue) encode() string {
	text, _ := json.Marshal(q) // strings and numbers cannot fail
	return string(text)
}

// decodeQueue returns an empty queue for a record that is missing or unreadable.
func decodeQueue(record string) (q queue) {
	if json.Unmarshal([]byte(record), &q) != nil {
		return queue{}
	}
	return q
}

// load returns a user's current queue, wherever the inbox is, and the event that holds it.
func (s *Service) load(ctx context.Context, inbox room.ID) (queue, room.Event, error) {
	records, err := s.cfg.Router.Records(ctx, inbox.App, ownerOf(inbox), room.RecordNotifications, queueRecord, true)
	if err != nil || len(records) == 0 {
		return queue{}, room.Event{}, err
	}
	return decodeQueue(records[0].Content), records[0], nil
}

// update changes a user's queue, and wakes the inbox's consumer. It may call change several times.
func (s *Service) update(ctx context.Context, inbox room.ID, change func(*queue)) error {
	for attempt := 1; ; attempt++ {
		q, stored, err := s.load(ctx, inbox)
		if err != nil {
			return err
		}
		if q.Secret == "" {
			q.Secret = rand.Text()
		}
		change(&q)
		// A queue without conversations was erased meanwhile, and writing it would bring the inbox back.
		if len(q.Conversations) == 0 || q.encode() == stored.Content {
			return nil
		}
		c := room.PutRecord(inbox.App, ownerOf(inbox), room.RecordNotifications, queueRecord, q.encode())
		c.Consumers = consumerName
		_, err = s.cfg.Router.SendWait(ctx, c.IfVersion(stored.Seq))
		if wire.Code(err) != wire.CodeConflict || attempt == maxConflicts {
			return err
		}
	}
}
