package bot

import (
	"cmp"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/room"
)

// maxQuoteTokens limits the quotation of the message that a question replies to.
const maxQuoteTokens = 500

// conversation is the question to answer and the messages before it.
type conversation struct {
	request               // of the question; text is empty if there is nothing to answer
	history []llm.Message // oldest first
	asked   string        // the question as the model gets it
	followUp
}

// transcript relates the messages near a trigger to each other, from one bot's point of view.
type transcript struct {
	bot      *admin.Bot
	bots     []admin.Bot
	room     string
	messages []room.Event
	// question maps the bot's answers, and requests to repeat one, to the seq of the original question.
	question map[uint64]uint64
	// answer maps a question to the last of its answers that has usable text.
	answer map[uint64]uint64
	// waiting holds the questions whose answer has not ended.
	waiting map[uint64]bool
	// names has what the model reads in place of users' IDs.
	names map[string]string
}

func newTranscript(bot *admin.Bot, bots []admin.Bot, roomID string, messages []room.Event) *transcript {
	t := &transcript{bot: bot, bots: bots, room: roomID, messages: messages, question: map[uint64]uint64{}, answer: map[uint64]uint64{}, waiting: map[uint64]bool{}}
	last := map[string]uint64{} // each user's last question
	for i := range messages {
		m := &messages[i]
		replyTo := detailOf(m).ReplyTo
		switch r := parseRequest(m, bot, bots); {
		case t.isAnswer(m):
			q := cmp.Or(t.question[replyTo], replyTo)
			if streamOf(m).State != room.StreamOpen {
				delete(t.waiting, q)
			}
			if t.question[m.Seq] = q; t.text(m) != "" {
				t.answer[q] = m.Seq
			}
		case r.repeats():
			t.question[m.Seq] = cmp.Or(t.question[replyTo], last[m.User])
		case r.command == "" && slices.Contains(addressed(bots, roomID, m), bot):
			last[m.User], t.waiting[m.Seq] = m.Seq, true
		}
	}
	return t
}

func (t *transcript) isAnswer(m *room.Event) bool {
	d := detailOf(m)
	return m.User == t.bot.Name && d.Stream != nil && d.ReplyTo != 0
}

// find returns the message with a seq, or nil.
func (t *transcript) find(seq uint64) *room.Event {
	if i := slices.IndexFunc(t.messages, func(m room.Event) bool { return m.Seq == seq }); i >= 0 {
		return &t.messages[i]
	}
	return nil
}

// text returns what the model reads of a message. It is empty for commands and failed answers.
func (t *transcript) text(m *room.Event) string {
	switch {
	case streamOf(m).State == room.StreamFailed:
		return ""
	case m.User == t.bot.Name:
		return withoutNotices(textOf(m))
	}
	return t.withNames(m, parseRequest(m, t.bot, t.bots).text)
}

// attributed prefixes a text with its author's name, unless the room has only one other user.
func (t *transcript) attributed(m *room.Event, text string) string {
	if private, _ := room.Private(t.room, ""); private {
		return text
	}
	return t.author(m) + ": " + text
}

// visible reports whether the bot's context rule admits a message into an answer to asker.
func (t *transcript) visible(m *room.Event, asker string) bool {
	return !t.bot.AskerContextOnly || m.User == asker || t.isAnswer(m) && detailOf(m).Subject == asker
}

// conversation returns what a trigger asks. load returns a message by its seq, or the zero event.
func (t *transcript) conversation(trigger *room.Event, load func(seq uint64) room.Event) conversation {
	c := conversation{request: parseRequest(trigger, t.bot, t.bots)}
	question := trigger
	if c.repeats() {
		if question = t.find(t.question[trigger.Seq]); question == nil || question.User != trigger.User {
			return c
		}
		original := parseRequest(question, t.bot, t.bots)
		c.preset, c.text = cmp.Or(c.preset, original.preset), original.text
	}
	c.text = t.withNames(question, c.text)
	turns := t.before(question)
	for _, m := range turns {
		if m.User == t.bot.Name {
			c.history = append(c.history, llm.Message{Role: "assistant", Content: t.text(m)})
		} else {
			c.history = append(c.history, llm.Message{Role: "user", Content: t.attributed(m, t.text(m))})
		}
	}
	c.asked = t.attributed(question, c.text)
	var quoted room.Event
	if seq := detailOf(question).ReplyTo; seq != 0 {
		if m := load(seq); t.text(&m) != "" && t.visible(&m, question.User) {
			quoted = m
		}
	}
	if quoted.Seq != 0 && (len(turns) == 0 || turns[len(turns)-1].Seq != quoted.Seq) {
		text := t.author(&quoted) + ": " + cutTokens(t.text(&quoted), maxQuoteTokens)
		c.asked = "> " + strings.ReplaceAll(text, "\n", "\n> ") + "\n\n" + c.asked
	}
	c.followUp = t.followUp(question, &quoted, turns)
	return c
}

// before returns the messages that precede a question. Each answer directly follows its own
// question, even if it was written later or replaces an earlier one.
func (t *transcript) before(question *room.Event) (turns []*room.Event) {
	position := func(m *room.Event) uint64 {
		if t.isAnswer(m) {
			return t.question[m.Seq]
		}
		return m.Seq
	}
	for i := range t.messages {
		m := &t.messages[i]
		if t.isAnswer(m) {
			asked := t.find(position(m))
			if t.answer[position(m)] != m.Seq || asked != nil && t.text(asked) == "" {
				continue
			}
		}
		// The model would answer another user's open question too.
		if t.waiting[m.Seq] && m.User != question.User && m.Seq != detailOf(question).Thread && question.TS-m.TS < answerTimeout.Milliseconds() {
			continue
		}
		if position(m) < question.Seq && t.text(m) != "" && t.visible(m, question.User) {
			turns = append(turns, m)
		}
	}
	slices.SortStableFunc(turns, func(a, b *room.Event) int { return cmp.Compare(position(a), position(b)) })
	return turns
}

// withoutNotices removes what this package added to a model's text, which the model would imitate.
func withoutNotices(text string) string {
	if i := strings.LastIndex(text, "\n\n"+sourcesHeading); i >= 0 {
		text = text[:i]
	}
	paragraphs := slices.DeleteFunc(strings.Split(text, "\n\n"), func(p string) bool { return strings.HasPrefix(p, approvalHeading) || p == noImagesNotice })
	return strings.TrimSpace(strings.Join(paragraphs, "\n\n"))
}
