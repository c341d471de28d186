package bot

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/room"
)

// namesTimeout limits how long an answer waits for names. The model gets the IDs of the rest.
const namesTimeout = time.Second

// readConversation fills the prompt with the question and its history, in which people have their names.
func (a *answer) readConversation(ctx context.Context) error {
	var t *transcript
	var quoted room.Event
	err := a.job.read(func(v view) {
		t = newTranscript(a.bot, a.bots, v.id.Room, v.around(&a.trigger, a.reader))
		question := &a.trigger
		if parseRequest(question, a.bot, a.bots).repeats() {
			question = cmp.Or(t.find(t.question[question.Seq]), question)
		}
		quoted = v.message(detailOf(question).ReplyTo, a.reader)
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	users := t.people(&quoted)
	t.names = mention.Distinct(users, a.s.cfg.Names(ctx, a.job.id.App, users))
	a.prompt.conversation = t.conversation(&a.trigger, func(uint64) room.Event { return quoted })
	return nil
}

// people returns the users whose names a prompt may show, in order of appearance.
func (t *transcript) people(quoted *room.Event) (users []string) {
	private, _ := room.Private(t.room, "")
	for _, m := range append(slices.Clip(t.messages), *quoted) {
		if !private || m.Seq == quoted.Seq {
			users = append(users, m.User)
		}
		if forward := detailOf(&m).Forward; forward != nil {
			users = append(users, forward.User)
		}
		users = append(users, mention.In(&m)...)
	}
	return slices.DeleteFunc(users, func(user string) bool { return user == "" || findBot(t.bots, user) != nil })
}

func (t *transcript) author(m *room.Event) string { return cmp.Or(t.names[m.User], m.User) }

// withNames returns a text of a message with the names of the users whom it mentions.
func (t *transcript) withNames(m *room.Event, text string) string {
	if forward := detailOf(m).Forward; forward != nil && t.names[forward.User] != "" {
		text = strings.Replace(text, forwardMark(forward.User), forwardMark(t.names[forward.User]), 1)
	}
	return mention.Replace(text, mention.In(m), t.names)
}

func forwardMark(author string) string { return "[forwarded from " + author + "] " }
