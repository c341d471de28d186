package room

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// send applies a command that names its own room and user.
func (r *optionsRoom) send(c Command) Result {
	r.n++
	result := r.machine.Apply(r.store, int64(r.n), [][]byte{c.Append(nil)})[0].(Result)
	r.machine.Take()
	return result
}

// expect sends a command and checks its refusal code; "" means none.
func (r *optionsRoom) expect(code string, c Command) Ack {
	r.t.Helper()
	result, got := r.send(c), ""
	if result.Refusal != nil {
		got = result.Refusal.Code
	}
	if got != code {
		r.t.Fatalf("%v %+v: got %v, want %q", c.Kind, c.Detail, result.Refusal, code)
	}
	return result.Ack
}

func (r *optionsRoom) stores(id ID, text string) bool {
	return strings.Contains(fmt.Sprint(keysOfRoom(r.store, id)), text)
}

var annsInbox = ID{"acme", InboxID("ann")}

func (r *optionsRoom) records(collection, after string, limit int) (all []string) {
	for _, e := range Records(r.store, parseJSON, annsInbox, collection, after, limit) {
		all = append(all, e.Detail.Subject+"="+e.Content)
	}
	return all
}

func TestRecordsReplaceEachOther(t *testing.T) {
	r := newOptionsRoom(t)
	put := func(name, value string) Command { return PutRecord("acme", "ann", RecordDevices, name, value) }
	if ack := r.expect("", put("phone", "")); !ack.Duplicate || len(keysOfRoom(r.store, annsInbox)) > 0 {
		t.Error("deleting an absent record created an inbox")
	}
	first := r.expect("", put("phone", "old-token").IfVersion(0)).Seq
	r.expect(CodeConflict, put("phone", "x").IfVersion(0))
	second := r.expect("", put("phone", "new-token").IfVersion(first)).Seq
	r.expect(CodeConflict, put("phone", "").IfVersion(first))
	r.expect("", put("laptop", "l"))
	r.expect("", put("phone2", "p"))
	r.expect("", PutRecord("acme", "ann", RecordProfile, "profile", "{}"))
	if e, ok := RecordOf(r.store, parseJSON, annsInbox, RecordDevices, "phone"); !ok || e.Seq != second || r.stores(annsInbox, "old-token") {
		t.Errorf("the record is %+v, or its old value is still stored", e)
	}
	if _, ok := RecordOf(r.store, parseJSON, annsInbox, RecordDevices, ""); ok {
		t.Error("there is a record without a name")
	}
	if got := fmt.Sprint(r.records(RecordDevices, "", 2), r.records(RecordDevices, "phone", 9)); got != "[laptop=l phone=new-token] [phone2=p]" {
		t.Errorf("the pages are %s", got)
	}
	deleted := r.expect("", put("phone", "")).Seq
	if _, ok := RecordOf(r.store, parseJSON, annsInbox, RecordDevices, "phone"); ok || r.stores(annsInbox, "new-token") {
		t.Error("a deleted record is still stored")
	}
	if devices, blocks := RecordsVersion(r.store, annsInbox, RecordDevices), RecordsVersion(r.store, annsInbox, RecordBlocks); devices != deleted || blocks != 0 {
		t.Errorf("the versions are %d and %d, want %d and 0", devices, blocks, deleted)
	}
	if listed, _, _ := History(r.store, parseJSON, annsInbox, Range{Limit: 9, Bytes: 1 << 20}); len(listed) > 0 {
		t.Errorf("the conversation list has records: %+v", listed)
	}
	checkReplay(t, r.store, annsInbox)
	r.expect("", Command{ID: annsInbox, Kind: Remove})
	if left := keysOfRoom(r.store, annsInbox); len(left) > 0 {
		t.Errorf("a removed inbox leaves %q", left)
	}
}

func TestRecordRules(t *testing.T) {
	r := newOptionsRoom(t)
	for n := range MaxDevices {
		r.expect("", PutRecord("acme", "ann", RecordDevices, fmt.Sprint(n), "x"))
	}
	r.expect(CodeTooMany, PutRecord("acme", "ann", RecordDevices, "more", "x"))
	r.expect("", PutRecord("acme", "ann", RecordDevices, "0", "replaced"))
	r.expect(CodeBadRequest, PutRecord("acme", "ann", "notes", "a", "x"))
	c := PutRecord("acme", "ann", RecordBlocks, "bea", "1")
	if c.Validate() == nil {
		t.Error("a client can write records")
	}
	unranked, elsewhere := c, c
	unranked.Rank, elsewhere.ID = 0, r.id
	r.expect(CodeForbidden, unranked)
	r.expect(CodeForbidden, elsewhere)
}

func TestBlockBeforeFirstMessage(t *testing.T) {
	r := newOptionsRoom(t)
	direct := ID{"acme", DirectID("ann", "bea")}
	r.expect(CodeConflict, Block("acme", "ann", "bea", "u0", true))
	r.expect(CodeNotFound, Command{ID: direct, User: "ann", ClientMsgID: "ban", Kind: Ban, Detail: &Detail{Subject: "bea"}})
	r.expect("", Block("acme", "ann", "bea", "b1", false))
	r.expect(CodeForbidden, messageCommand(direct, "bea", "1", "hello"))
	if updates, upto, _ := Tell(r.store, parseJSON, direct, Telling{}); len(updates) > 0 || upto != 1 {
		t.Errorf("a room without messages sends %d inbox updates up to %d", len(updates), upto)
	}
	r.expect("", Block("acme", "ann", "bea", "u1", true))
	r.expect("", messageCommand(direct, "bea", "1", "hello"))
	if updates, _, _ := Tell(r.store, parseJSON, direct, Telling{}); len(updates) != 2 {
		t.Errorf("the first message sends %d inbox updates", len(updates))
	}
	checkReplay(t, r.store, direct)
}

func TestPresenceForSharedRooms(t *testing.T) {
	r := newOptionsRoom(t)
	var got []string
	for _, d := range []Detail{
		{Key: SeenByEveryone}, {Key: SeenByEveryone, Until: 5}, {Key: SeenByRooms}, {Key: SeenByEveryone, Until: 7}, {Key: SeenByEveryone},
		{Key: SeenByNobody}, {Key: SeenByRooms},
	} {
		r.expect("", Command{ID: annsInbox, User: "ann", Kind: Seen, Detail: &d})
		by, last := SeenOf(r.store, parseJSON, annsInbox)
		got = append(got, fmt.Sprint(by, last))
	}
	if want := []string{"everyone0", "everyone5", "rooms5", "rooms7", "everyone7", "nobody0", "rooms0"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	checkReplay(t, r.store, annsInbox)
}
