package room

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

func TestPreviewAgreesWithApply(t *testing.T) {
	r := newOptionsRoom(t)
	root := r.must("ann", Command{Kind: Message, ClientMsgID: "root", Content: "hi"}).Seq
	r.must("ann", Command{Kind: Ban, Detail: &Detail{Subject: "cid"}})
	reply := &Detail{Thread: root, Mentions: []string{"ann"}}
	salt := strings.Repeat("s", SaltBytes)
	for _, step := range []struct {
		c     Command
		shown bool
	}{
		{Command{User: "bea", ClientMsgID: "plain", Content: "hello"}, true},
		{Command{User: "bea", ClientMsgID: "reply", Content: "yes", Detail: reply, Salt: salt}, true},
		{Command{User: "ann", ClientMsgID: "root", Content: "hi"}, false},
		{Command{User: "cid", ClientMsgID: "banned", Content: "buy"}, false},
		{Command{User: "bea", ClientMsgID: "moved", Content: "here?", Placement: Staying(3)}, false},
	} {
		step.c.ID, step.c.Kind = r.id, Message
		command, before := step.c.Append(nil), r.store.clone()
		preview := Preview(r.machine.cfg, r.store, 100, command)
		if !reflect.DeepEqual(r.store.data, before.data) {
			t.Errorf("%s: the preview has changed the store", step.c.ClientMsgID)
		}
		var committed []byte
		r.machine.Apply(r.store, 100, [][]byte{command})
		for _, e := range r.machine.Take() {
			committed = e.Data
		}
		if !bytes.Equal(preview, committed) || (preview != nil) != step.shown {
			t.Errorf("%s: the preview is %q, and the event %q", step.c.ClientMsgID, preview, committed)
		}
	}
}

func TestOnlyOrdinaryMessagesShowEarly(t *testing.T) {
	for name, c := range map[string]struct {
		Command
		want bool
	}{
		"a message":         {Command{Kind: Message}, true},
		"a reply":           {Command{Kind: Action, Detail: &Detail{Thread: 1, Attachments: "[]"}}, true},
		"an edit":           {Command{Kind: Edit, Detail: &Detail{Target: 1}}, false},
		"a stream":          {Command{Kind: Message, Detail: &Detail{Stream: new(Stream)}}, false},
		"a call":            {Command{Kind: Message, Detail: &Detail{Key: CallActive}}, false},
		"an import":         {Command{Kind: Message, Detail: &Detail{Sent: 1}}, false},
		"encrypted":         {Command{Kind: Message, Detail: &Detail{MLS: new(MLS)}}, false},
		"the app's store":   {Command{Kind: Message, ID: ID{Room: StoreRoom}}, false},
		"a newer release's": {Command{Kind: Message, Options: Alerting}, false},
	} {
		if got := c.MayShowEarly(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
