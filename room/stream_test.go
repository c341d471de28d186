package room

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func opening(d Detail) Command {
	d.Stream = &Stream{State: StreamOpen}
	return Command{Kind: Message, Detail: &d}
}

func streamEdit(seq uint64, content string, s Stream) Command {
	return Command{Kind: Edit, Content: content, Detail: &Detail{Target: seq, Stream: &s}, Options: KeepMentions}
}

func (r *optionsRoom) refused(code, user string, c Command) {
	r.t.Helper()
	if got := r.try(user, c).Refusal; got == nil || got.Code != code {
		r.t.Errorf("%v %+v of %s: got %v, want %s", c.Kind, c.Detail.Stream, user, got, code)
	}
}

func (r *optionsRoom) expectOpen(seqs ...uint64) {
	r.t.Helper()
	var got []uint64
	for _, id := range OpenStreams(r.store, 100) {
		if got = append(got, id.Seq); id.ID != r.id {
			r.t.Errorf("an open stream is in room %v", id.ID)
		}
	}
	if !slices.Equal(got, seqs) {
		r.t.Errorf("open streams: got %v, want %v", got, seqs)
	}
}

func TestFirstEndOfStreamWins(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", opening(Detail{})).Seq
	r.expectOpen(seq)
	r.refused(CodeForbidden, "cid", streamEdit(seq, "mine", Stream{State: StreamDone}))
	end := streamEdit(seq, "answer", Stream{State: StreamDone, Reasoning: "because", OutputTokens: 2})
	end.ClientMsgID = "end"
	r.must("bea", end)
	r.expectOpen()
	if !r.must("bea", end).Duplicate {
		t.Error("the retry of an end is not a duplicate")
	}
	r.refused(CodeConflict, "bea", streamEdit(seq, "late", Stream{State: StreamCancelled}))
	r.refused(CodeConflict, "bea", streamEdit(seq, "", Stream{State: StreamOpen, Attempt: 1, Restart: true}))
	if m := r.message(seq); m.Content != "answer" || *m.Detail.Stream != *end.Detail.Stream {
		t.Errorf("folded: %q, %+v", m.Content, m.Detail.Stream)
	}
	plain := r.must("bea", Command{Kind: Message, Content: "plain"}).Seq
	r.refused(CodeConflict, "bea", streamEdit(plain, "", Stream{State: StreamOpen}))
}

func TestAttemptFencesStreamWriters(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", opening(Detail{})).Seq
	restart := streamEdit(seq, "", Stream{State: StreamOpen, Attempt: 1, Restart: true})
	r.must("bea", restart)
	r.refused(CodeConflict, "bea", restart) // a second writer that saw attempt 0
	r.refused(CodeConflict, "bea", streamEdit(seq, "old", Stream{State: StreamDone}))
	r.refused(CodeConflict, "bea", streamEdit(seq, "early", Stream{State: StreamDone, Attempt: 2}))
	data := streamEdit(seq, "", Stream{State: StreamOpen, Attempt: 1, Data: "{}"})
	r.refused(CodeForbidden, "bea", data)
	data.Rank = Owner
	for range EditsKept + 5 { // the oldest versions lose their state
		r.must("bea", data)
	}
	r.expectOpen(seq)
	checkReplay(t, r.store, r.id)
	late := streamEdit(seq, "new", Stream{State: StreamDone, Attempt: 1})
	late.Within, r.n = 1, r.n+5000
	r.must("bea", late) // the edit window does not apply
}

func TestEditAndRecallEndStream(t *testing.T) {
	r := newOptionsRoom(t)
	edited, recalled := r.must("bea", opening(Detail{})).Seq, r.must("bea", opening(Detail{})).Seq
	data := streamEdit(recalled, "", Stream{State: StreamOpen, Data: `{"secret":1}`})
	data.Rank = Owner
	r.must("bea", data)
	r.expectOpen(edited, recalled)
	r.must("bea", Command{Kind: Edit, Content: "by an older client", Detail: &Detail{Target: edited}})
	r.must("ann", Command{Kind: Recall, Detail: &Detail{Target: recalled}})
	r.expectOpen()
	for seq, want := range map[uint64]StreamState{edited: StreamDone, recalled: StreamCancelled} {
		if m, ok := LoadStream(r.store, parseJSON, StreamID{r.id, seq}); !ok || m.State != want {
			t.Errorf("message %d is %v, want %v", seq, m.State, want)
		}
	}
	if strings.Contains(fmt.Sprint(keysOfRoom(r.store, r.id)), "secret") {
		t.Error("the data of a recalled message is still stored")
	}
}

// The end of a stream may exceed the limit of edits, and the room must still be able to move.
func TestEndBeyondEditLimit(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", opening(Detail{})).Seq
	for range EditsOfMessage {
		r.must("bea", streamEdit(seq, "", Stream{State: StreamOpen}))
	}
	r.refused(CodeTooMany, "bea", streamEdit(seq, "", Stream{State: StreamOpen}))
	r.must("bea", streamEdit(seq, "end", Stream{State: StreamDone}))
	r.must("bea", Command{Kind: Recall, Detail: &Detail{Target: seq}})
	checkReplay(t, r.store, r.id)
}

func TestValidStreams(t *testing.T) {
	full := streamEdit(1, strings.Repeat("x", ContentBytes), Stream{State: StreamDone, Reasoning: strings.Repeat("x", StreamExtraBytes)})
	for _, c := range []Command{opening(Detail{}), streamEdit(1, "", Stream{State: StreamOpen, Attempt: 1, Restart: true}), full} {
		c.ID, c.User, c.ClientMsgID = ID{"acme", "team"}, "ann", "m"
		if err := c.Validate(); err != nil {
			t.Errorf("%v with the state %v: %v", c.Kind, c.Detail.Stream.State, err)
		}
	}
}

func TestInvalidStreams(t *testing.T) {
	long := strings.Repeat("x", StreamExtraBytes)
	for name, c := range map[string]Command{
		"text at the start":   {Kind: Message, Content: "x", Detail: &Detail{Stream: &Stream{State: StreamOpen}}},
		"ended at the start":  {Kind: Message, Detail: &Detail{Stream: &Stream{State: StreamDone}}},
		"a later attempt":     {Kind: Message, Detail: &Detail{Stream: &Stream{State: StreamOpen, Attempt: 1}}},
		"an action":           {Kind: Action, Detail: &Detail{Stream: &Stream{State: StreamOpen}}},
		"no state":            streamEdit(1, "", Stream{}),
		"an unknown state":    streamEdit(1, "", Stream{State: StreamTooLong + 1}),
		"a restart that ends": streamEdit(1, "", Stream{State: StreamDone, Restart: true}),
		"too many attempts":   streamEdit(1, "", Stream{State: StreamDone, Attempt: MaxStreamAttempts}),
		"long reasoning":      streamEdit(1, "", Stream{State: StreamDone, Reasoning: long + "x"}),
		"invalid UTF-8":       streamEdit(1, "", Stream{State: StreamDone, Reasoning: "\xc3"}),
		"forged ciphertext":   streamEdit(1, "", Stream{State: StreamDone, Reasoning: Marked(SealedMark, strings.Repeat("p", PrintBytes), "x")}),
		"too much in all":     streamEdit(1, strings.Repeat("x", ContentBytes), Stream{State: StreamDone, Reasoning: long, Data: "{}"}),
	} {
		c.ID, c.User, c.ClientMsgID, c.Rank = ID{"acme", "team"}, "ann", "m", Owner
		if c.Validate() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestWhoMayCancel(t *testing.T) {
	r := newOptionsRoom(t)
	r.must("dan", Command{Kind: Join, Rank: Owner})
	question := r.must("cid", Command{Kind: Message, Content: "why?"}).Seq
	m, _ := LoadStream(r.store, parseJSON, StreamID{r.id, r.must("bea", opening(Detail{ReplyTo: question})).Seq})
	for user, want := range map[string]string{"ann": "", "bea": "", "cid": "", "dan": CodeForbidden, "eve": CodeNotFound} {
		got := ""
		if refusal := MayCancel(r.store, parseJSON, r.id, m, user, 0); refusal != nil {
			got = refusal.Code
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", user, got, want)
		}
	}
}

func TestStreamAlertsAtItsEnd(t *testing.T) {
	r := newOptionsRoom(t)
	alerted := func(seq uint64) (users []string) {
		news, _, _ := Tell(r.store, parseJSON, r.id, Telling{After: seq - 1})
		for _, c := range news {
			if !c.Detail.Silent {
				users = append(users, c.User+":"+c.Detail.Conversation.Last.Text)
			}
		}
		return users
	}
	for _, c := range []struct {
		detail Detail
		end    StreamState
		want   string
	}{
		{Detail{}, StreamDone, "[ann:answer cid:answer]"},
		{Detail{}, StreamCancelled, "[]"},
		{Detail{Silent: true}, StreamDone, "[]"},
	} {
		seq := r.must("bea", opening(c.detail)).Seq
		if users := alerted(seq); len(users) > 0 {
			t.Errorf("the opening alerts %v", users)
		}
		if got := fmt.Sprint(alerted(r.must("bea", streamEdit(seq, "answer", Stream{State: c.end})).Seq)); got != c.want {
			t.Errorf("%v, silent %v: alerts %s, want %s", c.end, c.detail.Silent, got, c.want)
		}
	}
}
