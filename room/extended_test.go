package room

import (
	"fmt"
	"strings"
	"testing"
)

func attachmentList(names ...string) string {
	var all []string
	for _, name := range names {
		all = append(all, fmt.Sprintf(`{"file_id":%q,"name":%q}`, strings.Repeat("a", 64), name))
	}
	return "[" + strings.Join(all, ",") + "]"
}

func TestEditsKeepMetadata(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", Command{Kind: Message, Content: "a", Detail: &Detail{Metadata: `{"secret":1}`, Attachments: attachmentList("secret.png")}}).Seq
	edit := Command{Kind: Edit, ClientMsgID: "edit", Content: "b", Detail: &Detail{Target: seq}}
	r.must("bea", edit)
	if d := r.message(seq).Detail; d.Metadata != `{"secret":1}` || d.Attachments != attachmentList("secret.png") {
		t.Errorf("after an edit of the text: %+v", d)
	}
	r.must("bea", Command{Kind: Edit, Content: "c", Detail: &Detail{Target: seq, Metadata: `{"secret":2}`}})
	if !r.must("bea", edit).Duplicate {
		t.Error("the retry of an edit is not a duplicate")
	}
	for range EditsKept + 1 {
		r.must("bea", Command{Kind: Edit, Content: "d", Detail: &Detail{Target: seq}})
	}
	if m, ok := Folded(r.store, parseJSON, r.id, seq, Range{}); !ok || m.Content != "d" || m.Detail.Metadata != `{"secret":2}` {
		t.Errorf("after many edits: %q, %+v", m.Content, m.Detail)
	}
	checkReplay(t, r.store, r.id)
	r.must("bea", Command{Kind: Recall, Detail: &Detail{Target: seq}})
	if r.stores(r.id, "secret") {
		t.Error("the metadata or attachments of a recalled message are still stored")
	}
}

func TestAmended(t *testing.T) {
	r := newOptionsRoom(t)
	var seqs []uint64
	for range 4 {
		seqs = append(seqs, r.must("ann", Command{Kind: Message, Content: "a"}).Seq)
	}
	r.must("ann", Command{Kind: Edit, Content: "b", Detail: &Detail{Target: seqs[0]}})
	r.must("ann", Command{Kind: React, Detail: &Detail{Target: seqs[1], Key: "+1"}})
	r.must("ann", Command{Kind: Pin, Detail: &Detail{Target: seqs[2]}})
	r.must("ann", Command{Kind: Pin, Detail: &Detail{Target: seqs[3]}})
	if got, want := fmt.Sprint(Amended(r.store, r.id, seqs[0], seqs[2])), fmt.Sprint([]uint64{seqs[0], seqs[2]}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestVisit(t *testing.T) {
	r := newOptionsRoom(t)
	var users []string
	Visit(r.store, r.id, 1, 1, func(b []byte) { users = append(users, decodeJSON(t, b).User) })
	if fmt.Sprint(users) != "[bea]" {
		t.Errorf("visited the events of %v, want only bea's", users)
	}
}

func TestFoldedHidesWhatHistoryHides(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("bea", Command{Kind: Message, Content: "a", Detail: &Detail{TTL: 1, Metadata: "{}", Attachments: attachmentList("a")}}).Seq
	if m, ok := Folded(r.store, parseJSON, r.id, seq, Range{Now: 5000}); !ok || !m.Gone || m.Detail.Metadata+m.Detail.Attachments != "" {
		t.Errorf("after its TTL the message has %+v", m.Detail)
	}
	_, hidden := Folded(r.store, parseJSON, r.id, seq, Range{Hidden: Hidden{seq, seq}})
	_, join := Folded(r.store, parseJSON, r.id, seq-1, Range{})
	r.must("ann", Command{Kind: Expire, Detail: &Detail{Target: 1, Upto: seq}})
	if _, expired := Folded(r.store, parseJSON, r.id, seq, Range{}); hidden || join || expired {
		t.Errorf("found: hidden %v, join %v, expired %v", hidden, join, expired)
	}
}

func TestErasureDeletesForwardedCopies(t *testing.T) {
	r := &alertsRoom{optionsRoom: newOptionsRoom(t)}
	seq := r.must("bea", Command{Kind: Message, Content: "secret", Detail: &Detail{Forward: &Forward{Room: "lobby", Seq: 3, User: "eve", TS: 1}}}).Seq
	r.expect(CodeForbidden, Command{ID: r.id, User: "bea", ClientMsgID: "e", Kind: Edit, Content: "forged", Detail: &Detail{Target: seq}})
	if old, _, _ := Tell(r.store, parseJSON, r.id, Telling{}); old[0].Detail.Conversation.Last.Text != "" {
		t.Error("an update without the author has the forwarded text")
	}
	r.deliver()
	_, entry := r.entry()
	message, _ := loadEvent(r.store, parseJSON, r.id, seq)
	for id, e := range map[ID]Event{r.id: message, annsInbox: entry} {
		if (Erased{"cid": 1 << 40}).Forget(id, &e) || !(Erased{"eve": 1 << 40}).Forget(id, &e) || strings.Contains(string(encodeJSON(&e)), "secret") {
			t.Errorf("a restore of %v keeps the wrong text: %s", id, encodeJSON(&e))
		}
		erasures, _ := Erasing(r.store, parseJSON, id, "eve", 0)
		for _, x := range erasures {
			r.expect("", Command{ID: id, User: "starling", ClientMsgID: "erase", Kind: Recall, Rank: Owner, Detail: &x.Detail})
		}
		if r.stores(id, "secret") {
			t.Errorf("%v keeps the erased user's text", id)
		}
	}
	if m := r.message(seq); !m.Gone || m.Detail.Forward != nil {
		t.Errorf("the erased message shows %+v", m.Detail)
	}
}

func TestMemberMetadata(t *testing.T) {
	r := newOptionsRoom(t)
	describe := func(code, user, subject, metadata string) {
		t.Helper()
		r.expect(code, Command{ID: r.id, User: user, ClientMsgID: fmt.Sprint("d", r.n), Kind: Describe, Content: metadata, Detail: &Detail{Subject: subject}})
	}
	describe("", "bea", "bea", `{"desk":"first"}`)
	describe(CodeForbidden, "cid", "bea", "{}")
	describe(CodeNotFound, "eve", "eve", "{}")
	describe(CodeNotMember, "ann", "eve", "{}")
	describe(CodeTooLarge, "bea", "bea", strings.Repeat("x", MetadataBytes+1))
	describe("", "ann", "bea", `{"desk":"second"}`)
	if got := MemberMetadata(r.store, parseJSON, r.id, "bea"); got != `{"desk":"second"}` || r.stores(r.id, "first") {
		t.Errorf("the metadata is %s, or the old value is still stored", got)
	}
	if listed, _, _ := History(r.store, parseJSON, r.id, Range{After: 3, Limit: 9}); len(listed) > 0 {
		t.Errorf("folded history lists %v", listed[0].Kind)
	}
	if e, _ := loadEvent(r.store, parseJSON, r.id, 5); !(Erased{"bea": 1 << 40}).Forget(r.id, &e) || e.Content != "" {
		t.Errorf("a restore keeps an erased member's metadata: %q", e.Content)
	}
	r.must("ann", Command{Kind: Mute, Detail: &Detail{Subject: "cid", Until: 1 << 40}})
	describe(CodeMuted, "cid", "cid", "{}")
	for _, end := range []Command{
		{User: "bea", Kind: Describe, Detail: &Detail{Subject: "bea"}},
		{User: "bea", Kind: Leave},
		{User: "ann", Kind: Kick, Detail: &Detail{Subject: "bea"}},
		{User: "ann", Kind: Ban, Detail: &Detail{Subject: "bea"}},
	} {
		r.try("bea", Command{Kind: Join, Rank: Owner})
		describe("", "bea", "bea", `{"desk":"last"}`)
		r.must(end.User, end)
		if MemberMetadata(r.store, parseJSON, r.id, "bea") != "" || r.stores(r.id, "desk") {
			t.Errorf("the metadata outlives %v", end.Kind)
		}
	}
}

func TestExtrasAreValidated(t *testing.T) {
	object := func(n int) string { return `{"a":"` + strings.Repeat("x", n-8) + `"}` }
	nested := func(n int) string {
		return `{"b":[],"a":` + strings.Repeat("[", n-1) + `"[["` + strings.Repeat("]", n-1) + "}"
	}
	full, source := strings.Repeat("x", ContentBytes), &Forward{Room: "a", Seq: 1}
	for i, test := range []struct {
		code string
		c    Command
	}{
		{"", Command{Kind: Message, Content: full, Detail: &Detail{Metadata: object(MetadataBytes)}}},
		{"", Command{Kind: Message, Detail: &Detail{Attachments: attachmentList(make([]string, MaxAttachments)...)}}},
		{"", Command{Kind: Message, Detail: &Detail{Forward: source}}},
		{"", Command{Kind: Action, Rank: Owner, Detail: &Detail{Forward: &Forward{User: "eve"}}}},
		{"", Command{Kind: Describe, Content: object(MetadataBytes), Detail: &Detail{Subject: "ann"}}},
		{CodeTooLarge, Command{Kind: Message, Detail: &Detail{Metadata: object(MetadataBytes + 1)}}},
		{CodeTooLarge, Command{Kind: Describe, Content: object(MetadataBytes + 1), Detail: &Detail{Subject: "ann"}}},
		{CodeTooLarge, Command{Kind: Message, Content: full, Detail: &Detail{Metadata: object(MetadataBytes), Attachments: attachmentList("a")}}},
		{CodeTooLarge, Command{Kind: Message, Detail: &Detail{Attachments: attachmentList(strings.Repeat("x", AttachmentsBytes))}}},
		{CodeTooMany, Command{Kind: Message, Detail: &Detail{Attachments: attachmentList(make([]string, MaxAttachments+1)...)}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: "[1]"}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: "{"}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: "null"}}},
		{"", Command{Kind: Message, Detail: &Detail{Metadata: nested(MetadataDepth)}}},
		{CodeTooLarge, Command{Kind: Message, Detail: &Detail{Metadata: nested(MetadataDepth + 1)}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: "{\"a\":\"\xc3\"}"}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: Marked(SealedMark, strings.Repeat("p", PrintBytes), "x")}}},
		{CodeBadRequest, Command{Kind: Describe, Content: "text", Detail: &Detail{Subject: "ann"}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Attachments: "[]"}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Attachments: `[{"file_id":"abc"}]`}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Attachments: strings.Replace(attachmentList("a"), "aaa", "aXa", 1)}}},
		{CodeBadRequest, Command{Kind: Edit, Detail: &Detail{Target: 1, Attachments: attachmentList("a")}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Forward: &Forward{}}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Forward: &Forward{Room: "a"}}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Forward: &Forward{Room: "a\x00", Seq: 1}}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Forward: &Forward{Room: "a", Seq: lastSeq}}}},
		{CodeBadRequest, Command{Kind: Message, Rank: Owner, Detail: &Detail{Forward: &Forward{User: "e\x00"}}}},
		{CodeBadRequest, Command{Kind: Message, Detail: &Detail{Metadata: `{"a":1e999}`}}},
		{CodeBadRequest, Command{Kind: Message, Content: Marked(SealedMark, strings.Repeat("p", PrintBytes), "x"), Detail: &Detail{Metadata: "{}"}}},
		{CodeBadRequest, opening(Detail{Forward: source})},
		{CodeBadRequest, opening(Detail{Attachments: attachmentList("a")})},
		{CodeForbidden, Command{Kind: Message, Detail: &Detail{Forward: &Forward{User: "eve"}}}},
		{CodeForbidden, Command{Kind: Message, Detail: &Detail{Forward: &Forward{Room: "a", Seq: 1, TS: 1}}}},
	} {
		c, code := test.c, ""
		c.ID, c.User, c.ClientMsgID = ID{"acme", "team"}, "ann", "m"
		err := c.Validate()
		if err != nil {
			code = err.(*Refusal).Code
		}
		if code != test.code || !c.Extended() {
			t.Errorf("case %d: got %v, want %q; extended: %v", i, err, test.code, c.Extended())
		}
	}
}

// Replicas check sizes themselves, because a pre-send hook can change a command after Validate.
func TestReplicasLimitExtras(t *testing.T) {
	r := newOptionsRoom(t)
	long := func(n int) string { return strings.Repeat("x", n+1) }
	for _, d := range []*Detail{{Metadata: long(MetadataBytes)}, {Attachments: long(AttachmentsBytes)}} {
		r.expect(CodeTooLarge, Command{ID: r.id, User: "ann", ClientMsgID: "1", Kind: Message, Detail: d})
	}
}

func TestEventsThatNeedLevel2(t *testing.T) {
	plain, streamed := Event{Kind: Message, Detail: &Detail{Silent: true}}, Event{Kind: Message, Detail: opening(Detail{}).Detail}
	if UsesStreams([]Event{plain}) || !UsesStreams([]Event{plain, streamed}) || plain.Extended() {
		t.Error("plain and streamed messages are not told apart")
	}
	for _, e := range []Event{
		{Kind: Record}, {Kind: Ban, Detail: &Detail{Silent: true}}, {Kind: Seen, Detail: &Detail{Key: SeenByRooms}},
		{Kind: Mark, Detail: &Detail{Conversation: &Conversation{AlertsChanged: 1}}}, {Kind: News, Detail: &Detail{Conversation: &Conversation{Last: Glimpse{Origin: "a"}}}},
	} {
		if !e.Extended() {
			t.Errorf("%v %+v does not need level 2", e.Kind, e.Detail)
		}
	}
}

func TestExtrasAreEncrypted(t *testing.T) {
	original := &Detail{Metadata: "m", Attachments: "a", Stream: &Stream{Data: "d"}}
	c := Command{Kind: Message, Detail: original}
	c.Reword(strings.ToUpper)
	if d := c.Detail; d.Metadata+d.Attachments+d.Stream.Data != "MAD" || original.Metadata != "m" {
		t.Errorf("got %+v from %+v", d, original)
	}
	c = Command{Kind: News, Detail: &Detail{Conversation: &Conversation{Last: Glimpse{Preview: "p"}}}}
	if c.Reword(strings.ToUpper); c.Detail.Conversation.Last.Preview != "P" {
		t.Error("the preview is not encrypted")
	}
}

// During a key rotation, a retry can list its digests in another order.
func TestRetryWithoutContentUnderAnotherKey(t *testing.T) {
	r := newOptionsRoom(t)
	send := func(keys string) Command {
		prints := ""
		for _, key := range keys {
			prints += strings.Repeat(string(key), PrintBytes)
		}
		return Command{ID: ID{"acme", DirectID("ann", "bea")}, User: "ann", ClientMsgID: "1", Kind: Message, Detail: &Detail{Attachments: Marked(SealedMark, prints, "x")}}
	}
	r.expect("", send("ab"))
	if !r.expect("", send("ba")).Duplicate || !r.expect("", send("bca")).Duplicate {
		t.Error("the retry is not a duplicate")
	}
	r.expect(CodeConflict, send("xy"))
}

func TestPreviews(t *testing.T) {
	long := strings.Repeat("x", GlimpseBytes)
	for _, test := range []struct{ messageType, content, attachments, want, wantOld string }{
		{"", "hello", "", "hello", "hello"},
		{"", "[1] see above", "", "[1] see above", "[1] see above"},
		{"text", "[1]", "", "[1]", "[1]"},
		{"", "{not json}", "", "{not json}", "{not json}"},
		{"", long + "y", "", long, long},
		{"", `{"a":1}`, "", "[message]", "[message]"},
		{"scores", " [1]", "", "[scores]", "[scores]"},
		{"poll", `{"text":"Lunch?"}`, "", "Lunch?", "Lunch?"},
		{"poll", `{"text":"{\"a\":1}"}`, "", "[poll]", "[poll]"},
		{"poll", `{"name":"` + long[:9] + `","x":"` + long + `","text":"Lunch?"}`, "", "Lunch?", "[poll]"},
		{"file", `{"name":"\u00e4.png","x":"` + long + `"}`, "", "📎 ä.png", "📎 ä.png"},
		{"file", `{"x":"` + long + `","name":"a.png"}`, "", "📎 a.png", "[file]"},
		{"", "", attachmentList("a.png", ""), "📎 a.png, file", ""},
		{"", "look", attachmentList("a.png"), "look", "look"},
	} {
		r := &alertsRoom{optionsRoom: newOptionsRoom(t)}
		r.must("bea", Command{Kind: Message, Type: test.messageType, Content: test.content, Detail: &Detail{Silent: true, Attachments: test.attachments}})
		r.deliver()
		c, _ := r.entry()
		if got := c.Last.PreviewText(); got != test.want || c.Last.Text != shortened(test.content) || c.Last.Preview == c.Last.Text {
			t.Errorf("%q: the preview is %q, want %q; stored %+v", test.content, got, test.want, c.Last)
		}
		if got := (Glimpse{Type: c.Last.Type, Text: c.Last.Text}).PreviewText(); got != test.wantOld {
			t.Errorf("%q from an older release: the preview is %q, want %q", test.content, got, test.wantOld)
		}
	}
}
