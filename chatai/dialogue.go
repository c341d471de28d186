package chatai

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/profile/mention"
)

// Message is one message of a model's context. Its JSON is that of OpenAI-compatible servers.
type Message struct {
	// Role is RoleUser or RoleAssistant.
	Role    string `json:"role"`
	Content string `json:"content"`
}

// The roles of a context.
const (
	RoleUser      = "user"
	RoleAssistant = "assistant"
)

// The commands that users can give a bot.
const (
	commandStop       = "/stop"
	commandRegenerate = "/regenerate"
)

// isDirect reports whether e is in the direct room of its sender and the bot.
func isDirect(e client.Event, bot string) bool { return e.Room == client.DirectRoom(e.User, bot) }

func isGone(e client.Event) bool { return e.Removed || e.Fold != nil && e.Fold.Gone }

func replyTo(e client.Event) uint64 {
	if e.Detail == nil {
		return 0
	}
	return e.Detail.ReplyTo
}

// forwardedFrom returns the original author of a forwarded message, or "".
func forwardedFrom(e client.Event) string {
	if e.Detail == nil || e.Detail.Forward == nil {
		return ""
	}
	return e.Detail.Forward.User
}

// addresses reports whether e is another user's direct message to the bot, or mentions it.
// Imported messages do not count.
func addresses(e client.Event, bot string) bool {
	if e.Kind != client.KindMessage || e.User == bot || isGone(e) || e.Detail != nil && !e.Detail.Sent.IsZero() {
		return false
	}
	return isDirect(e, bot) || e.Detail != nil && slices.Contains(e.Detail.Mentions, bot)
}

// mayTrigger reports whether an event is a trigger, or completes a streamed message that may be one.
func mayTrigger(e client.Event, bot string) bool {
	s := e.StreamInfo()
	if e.Kind == client.KindEdit {
		return e.User != bot && s != nil && s.State == client.StreamDone
	}
	return s == nil && addresses(e, bot)
}

// commandOf returns the command that a message gives the bot, or "". A leading @bot is ignored.
func commandOf(e client.Event, bot string) string {
	text := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(e.Content), "@"+bot))
	if (text == commandStop || text == commandRegenerate) && addresses(e, bot) && forwardedFrom(e) == "" {
		return text
	}
	return ""
}

// contextOf reads the context for the answer with that seq. It includes answers to earlier
// questions that came after the trigger.
func (w *worker) contextOf(ctx context.Context, trigger client.Event, answer uint64) ([]Message, error) {
	var events []client.Event
	thread := uint64(0)
	if trigger.Detail != nil && trigger.Detail.Thread != 0 {
		thread = trigger.Detail.Thread
		root, err := w.c.Message(ctx, w.room, thread)
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return nil, err
		}
		events = append(events, root)
	}
	in := client.Range{Thread: thread, Before: trigger.Seq, Newest: true, Limit: 2 * w.ContextMessages}
	earlier, err := w.c.Messages(ctx, w.room, in, client.Linearizable(), client.ForAsker(trigger.User))
	if err != nil {
		return nil, err
	}
	events = append(events, slices.DeleteFunc(earlier.Events, func(e client.Event) bool { return e.Seq == thread })...)
	if answer > trigger.Seq+1 {
		later, err := w.c.Messages(ctx, w.room, client.Range{Thread: thread, After: trigger.Seq, Before: answer}, client.Linearizable())
		if err != nil {
			return nil, err
		}
		events = append(events, slices.DeleteFunc(later.Events, func(e client.Event) bool {
			return e.User != w.name || replyTo(e) == 0 || replyTo(e) >= trigger.Seq
		})...)
	}
	turns := dialogue(append(events, trigger), w.name)
	return fit(turns, w.namesIn(ctx, turns), w.name, w.ContextMessages, w.ContextBytes), nil
}

// dialogue orders folded history so that each of the bot's answers follows its question. It leaves
// out commands, deleted messages and answers that were regenerated.
func dialogue(events []client.Event, bot string) []client.Event {
	var turns []client.Event
	asked := map[string]uint64{}     // each user's last question
	questions := map[uint64]uint64{} // the question that each trigger stands for
	for _, e := range events {
		switch command := commandOf(e, bot); {
		case e.Kind != client.KindMessage || isGone(e) || command == commandStop:
		case command == commandRegenerate:
			question := asked[e.User]
			questions[e.Seq] = question
			turns = slices.DeleteFunc(turns, func(t client.Event) bool { return t.User == bot && question != 0 && questions[replyTo(t)] == question })
		default:
			if addresses(e, bot) {
				asked[e.User], questions[e.Seq] = e.Seq, e.Seq
			}
			turns = append(turns, e)
		}
	}
	position := func(e client.Event) uint64 {
		if e.User == bot && replyTo(e) != 0 {
			return 2*cmp.Or(questions[replyTo(e)], replyTo(e)) + 1
		}
		return 2 * e.Seq
	}
	slices.SortStableFunc(turns, func(a, b client.Event) int { return cmp.Compare(position(a), position(b)) })
	if last := events[len(events)-1]; commandOf(last, bot) == commandRegenerate { // the question must come last
		turns = slices.DeleteFunc(turns, func(e client.Event) bool { return position(e) > 2*asked[last.User] })
	}
	return turns
}

// fit converts the newest turns that fit the limits. The last one always fits.
func fit(turns []client.Event, names map[string]string, bot string, maxMessages, maxBytes int) (messages []Message) {
	for _, e := range slices.Backward(turns) {
		if s := e.StreamInfo(); e.Content == "" || s != nil && s.State == client.StreamFailed {
			continue
		}
		e.Content = mention.Replace(e.Content, mentionedIn(e), names)
		if maxBytes -= len(e.Content); len(messages) >= maxMessages || len(messages) > 0 && maxBytes < 0 {
			break
		}
		if author := forwardedFrom(e); author != "" {
			e.Content = "[forwarded from " + cmp.Or(names[author], author) + "] " + e.Content
		}
		m := Message{RoleUser, e.Content}
		if e.User == bot {
			m.Role = RoleAssistant
		} else if !isDirect(e, bot) {
			m.Content = cmp.Or(names[e.User], e.User) + ": " + e.Content
		}
		messages = append(messages, m)
	}
	slices.Reverse(messages)
	return messages
}
