package main

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// modelMessage is a message in a naive model of a room.
type modelMessage struct {
	seq, thread          uint64
	author, text         string
	mentionsBob, deleted bool
}

// modelRoom applies random commands to the room "team" and to its model.
type modelRoom struct {
	t        *testing.T
	home     string
	random   *rand.Rand
	messages []*modelMessage
	head     uint64 // the seq of the last event
	read     uint64 // how far bob has read
}

// publish runs a command that adds an event to the room.
func (r *modelRoom) publish(args ...string) {
	r.t.Helper()
	r.head = lines[struct{ Seq uint64 }](r.t, output(r.t, r.home, "", append(args, "--json")...))[0].Seq
}

// step runs one random command and returns its description.
func (r *modelRoom) step(text string) string {
	target := &modelMessage{deleted: true}
	if n := len(r.messages); n > 0 {
		target = r.messages[n-1-r.random.IntN(min(n, 5))]
	}
	seq := fmt.Sprint(target.seq)
	mention := [][]string{nil, nil, {"--mention", ""}, {"--mention", "bob"}, {"--mention", "bob"}, {"--mention", "bob"}}[r.random.IntN(6)]
	mentionsBob := mention != nil && mention[1] == "bob"
	var args []string
	switch op := r.random.IntN(24); {
	case op == 0:
		args, r.read = words("inbox read team --as bob"), r.head
		output(r.t, r.home, "", args...)
	case op == 1 && target.seq > 0:
		args, r.read = words("inbox read team "+seq+" --as bob"), max(r.read, target.seq)
		output(r.t, r.home, "", args...)
	case op <= 4 && !target.deleted:
		args, target.deleted = words("messages recall team "+seq), true
		r.publish(args...)
	case op <= 12 && !target.deleted:
		args = append([]string{"messages", "edit", "team", seq, text, "--as", target.author}, mention...)
		if target.text = text; mention != nil {
			target.mentionsBob = mentionsBob
		}
		r.publish(args...)
	default:
		m := &modelMessage{author: []string{"alice", "alice", "bob"}[r.random.IntN(3)], text: text, mentionsBob: mentionsBob}
		args = append([]string{"messages", "send", "team", text, "--as", m.author}, mention...)
		if op <= 15 && !target.deleted && target.thread == 0 {
			args, m.thread = append(args, "--thread", seq), target.seq
		}
		r.publish(args...)
		m.seq, r.messages = r.head, append(r.messages, m)
	}
	return fmt.Sprintf("%q", args)
}

const counterFormat = "unread %d, mentions %v, preview %q"

// recount returns what bob's inbox must show.
func (r *modelRoom) recount() string {
	unread, mentions, preview := 0, []uint64{}, ""
	for _, m := range r.messages {
		isNew := !m.deleted && m.seq > r.read && m.author != "bob"
		if !m.deleted && m.thread == 0 {
			preview = m.text
		}
		if isNew && m.thread == 0 {
			unread++
		}
		if isNew && m.mentionsBob {
			mentions = append(mentions, m.seq)
		}
	}
	return fmt.Sprintf(counterFormat, unread, mentions, preview)
}

// inbox returns what "inbox list" shows for bob.
func (r *modelRoom) inbox() string {
	list := lines[cli.ExportedConversation](r.t, output(r.t, r.home, "", words("inbox list --as bob --json")...))
	if len(list) != 1 {
		return fmt.Sprint(len(list), " conversations")
	}
	return fmt.Sprintf(counterFormat, list[0].Unread, list[0].Mentions, list[0].Text)
}

// The unread count, mentions and preview of "inbox list" equal a naive recount after any mix
// of sends, thread replies, edits, recalls and read marks through the commands.
func TestInboxEqualsRecount(t *testing.T) {
	t.Parallel()
	r := &modelRoom{t: t, home: t.TempDir(), random: rand.New(rand.NewPCG(testseed.Get(t), 6))}
	out, _ := background(t, r.home, "dev", "--json", "--regions", "fra", "--no-sync")
	if line, err := out.ReadString('\n'); err != nil || !lines[devcmd.ReadyInfo](t, line)[0].Ready {
		t.Fatalf("dev printed %q: %v", line, err)
	}
	for _, command := range []string{"rooms create team --access group --as alice", "rooms invite team bob --as alice", "rooms join team --as bob"} {
		r.publish(words(command)...)
	}
	r.publish(words("messages send team hello --as alice")...)
	r.messages = []*modelMessage{{seq: r.head, author: "alice", text: "hello"}}

	var got, want string
	defer func() {
		if got != want {
			t.Logf("the inbox has %s\nwant %s", got, want)
		}
	}()
	for n := range 100 {
		t.Log(r.step(fmt.Sprint("text ", n)))
		if n%10 == 9 {
			want = r.recount()
			waitFor(t, "inbox that equals the recount", func() bool { got = r.inbox(); return got == want })
		}
	}
}
