package room

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// mlsRoom is an encrypted room. In these tests, a device's ID starts with the three letters of its user.
type mlsRoom struct{ *optionsRoom }

// newMLSRoom returns a group of ann, bea and cid, each with one device.
func newMLSRoom(t *testing.T) mlsRoom {
	r := mlsRoom{&optionsRoom{fixture: newFixture(), t: t, id: ID{"acme", "secret"}}}
	r.must("ann", Command{Kind: Create, Access: Group, Detail: &Detail{Encrypted: true}})
	r.must("bea", Command{Kind: Join, Rank: Owner})
	r.must("cid", Command{Kind: Join, Rank: Owner})
	r.expect(CodeStaleGeneration, r.commit("ann1", MLS{Added: devices("ann1")}))
	r.expect("", r.reset("ann1", "bea1", "cid1"))
	return r
}

func devices(ids ...string) (all []MLSDevice) {
	for _, id := range ids {
		all = append(all, MLSDevice{ID: id, User: id[:3]})
	}
	return all
}

func numberedIDs(prefix string, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("%s%03d", prefix, i))
	}
	return ids
}

// from completes a command of a user.
func (r mlsRoom) from(user string, c Command) Command {
	r.n++
	c.ID, c.User, c.ClientMsgID = r.id, user, fmt.Sprint("m", r.n)
	return c
}

// expect also addresses c to a room that has moved, as a router does.
func (r mlsRoom) expect(code string, c Command) Ack {
	r.t.Helper()
	if s, _ := Load(r.store, c.ID); s.Stay > 0 {
		c.Placement = Staying(s.Stay)
	}
	return r.optionsRoom.expect(code, c)
}

// commit returns a commit for the room's current generation.
func (r mlsRoom) commit(device string, x MLS) Command {
	x.Generation, x.Epoch, x.Device, x.Data = MLSOf(r.store, r.id).Generation, Epoch(r.store, r.id), device, "commit"
	return r.from(device[:3], Command{Kind: Commit, Detail: &Detail{MLS: &x}})
}

func (r mlsRoom) reset(ids ...string) Command {
	return r.commit(ids[0], MLS{Restart: true, Added: devices(ids...)})
}

func (r mlsRoom) encrypted(device, data string) Command {
	c := r.commit(device, MLS{})
	c.Kind, c.Content, c.Detail.MLS.Data, c.Salt = Message, EncryptedContent, data, strings.Repeat("s", SaltBytes)
	return c
}

func TestOneCommitPerGeneration(t *testing.T) {
	r := newMLSRoom(t)
	sent, late := r.encrypted("cid1", "sent"), r.encrypted("cid1", "late")
	winner, loser := r.commit("ann1", MLS{Added: devices("ann2"), Info: "file"}), r.reset("bea1")
	r.expect("", sent)
	seq := r.expect("", winner).Seq
	r.expect(CodeStaleGeneration, loser)
	r.expect(CodeStaleGeneration, late)
	for _, c := range []Command{sent, winner} {
		if !r.expect("", c).Duplicate {
			t.Errorf("the retry of a %v is no duplicate", c.Kind)
		}
		c.Detail.MLS.Data = "other"
		r.expect(CodeConflict, c)
	}
	late.Detail.MLS.Generation++
	r.expect("", late)
	want := MLSGroup{Generation: 2, Epoch: 1, CommitSeq: seq, Info: "file", Devices: devices("ann1", "bea1", "cid1", "ann2")}
	if got := MLSOf(r.store, r.id); !reflect.DeepEqual(got, want) {
		t.Errorf("the group is %+v, want %+v", got, want)
	}
	page, _, _ := History(r.store, parseJSON, r.id, Range{After: 3, Limit: 9, Bytes: 1 << 20})
	if s, _ := Load(r.store, r.id); len(page) != 2 || s.Head-s.Uncounted != 2 {
		t.Errorf("commits are listed or counted: %+v", page)
	}
	checkReplay(t, r.store, r.id)
}

func TestCommitsDeclareValidDevices(t *testing.T) {
	r := newMLSRoom(t)
	r.must("ann", Command{Kind: Invite, Detail: &Detail{Subject: "dan"}})
	r.must("ann", Command{Kind: Mute, Detail: &Detail{Subject: "bea", Until: 1 << 40}})
	r.expect(CodeNotFound, r.reset("dan1"))
	r.expect(CodeStaleGeneration, r.commit("ann1", MLS{Added: devices("dan1")}))
	r.expect(CodeStaleGeneration, r.commit("ann2", MLS{}))
	r.expect(CodeStaleGeneration, r.from("cid", r.encrypted("ann1", "x")))
	r.expect(CodeConflict, r.from("cid", r.commit("ann1", MLS{Added: []MLSDevice{{ID: "ann1", User: "cid"}}, Removed: []string{"ann1"}})))
	r.expect(CodeConflict, r.commit("ann1", MLS{Added: devices("bea1")}))
	r.expect(CodeConflict, r.commit("ann1", MLS{Removed: []string{"bea2"}}))
	r.expect("", r.commit("bea2", MLS{Added: devices("bea2")}))
	r.expect("", r.commit("bea2", MLS{Added: devices("bea2"), Removed: []string{"bea2"}}))
	r.expect(CodeMuted, r.encrypted("bea2", "x"))
	for i := range 4 {
		r.expect("", r.commit("ann1", MLS{Added: devices(numberedIDs(fmt.Sprint("cid", i), 24)...)}))
	}
	r.expect(CodeTooMany, r.commit("ann2", MLS{Added: devices("ann2")}))
	r.expect("", r.commit("ann1", MLS{Added: devices("ann2"), Removed: []string{"bea1"}}))
	r.expect("", r.reset("cid1"))
	r.expect(CodeStaleGeneration, r.encrypted("ann1", "x"))
	checkReplay(t, r.store, r.id)
}

func TestRemovalsStopMessagesUntilCommitted(t *testing.T) {
	for name, removal := range map[string]Command{
		"leave":      {User: "bea", Kind: Leave},
		"kick":       {User: "ann", Kind: Kick, Detail: &Detail{Subject: "bea"}},
		"ban":        {User: "ann", Kind: Ban, Detail: &Detail{Subject: "bea"}},
		"erasure":    {User: "bea", Kind: Leave, Rank: Owner, Detail: &Detail{Subject: "bea"}},
		"revocation": RevokeDevices(ID{}, "bea"),
	} {
		t.Run(name, func(t *testing.T) {
			r := newMLSRoom(t)
			edit := r.encrypted("ann1", "edit")
			edit.Kind, edit.Detail.Target = Edit, r.expect("", r.encrypted("ann1", "x")).Seq
			r.must(removal.User, removal)
			r.expect(CodeStaleGeneration, edit)
			r.expect("", r.commit("ann1", MLS{}))
			r.expect(CodeStaleGeneration, r.encrypted("ann1", "x"))
			checkReplay(t, r.store, r.id)
			r.expect("", r.commit("cid1", MLS{Removed: []string{"bea1"}}))
			r.expect("", r.encrypted("ann1", "x"))
			r.expect(CodeStaleGeneration, r.reset("ann1", "bea1"))
		})
	}
}

func TestRevokedDevices(t *testing.T) {
	r := newMLSRoom(t)
	r.expect("", RevokeDevices(r.id, "cid", "ann1", "cid2"))
	withData := RevokeDevices(r.id, "cid")
	withData.Detail.MLS.Data = "commit"
	r.expect(CodeBadRequest, withData)
	r.expect("", r.encrypted("ann1", "not cid's to revoke"))
	r.expect("", r.reset("ann1"))
	r.expect(CodeForbidden, r.reset("cid2"))
	plain := ID{"acme", DirectID("ann", "cid")}
	r.expect("", Command{ID: plain, User: "ann", ClientMsgID: "1", Kind: Message})
	for _, c := range []Command{
		RevokeDevices(r.id, "cid", "cid2"), RevokeDevices(r.id, "dan", "dan1"), RevokeDevices(plain, "cid", "cid2"), RevokeDevices(ID{"acme", "absent"}, "cid", "cid2"),
	} {
		if !r.expect("", c).Duplicate {
			t.Errorf("a needless revocation of %s in %v made an event", c.User, c.ID)
		}
	}
	for i := range 3 {
		r.expect("", RevokeDevices(r.id, "bea", numberedIDs(fmt.Sprint("bea", i), MaxMLSDevices)...))
	}
	r.expect(CodeForbidden, r.reset("bea2099"))
	if n := len(loadRevoked(r.store, r.id)) / deviceHashBytes; n != maxRevokedDevices {
		t.Errorf("the room remembers %d revoked devices", n)
	}
	checkReplay(t, r.store, r.id)
	r.must("ann", Command{Kind: Delete})
	r.expect("", RevokeDevices(r.id, "ann"))
	r.expect("", Command{ID: r.id, Kind: Remove})
	if left := keysOfRoom(r.store, r.id); len(left) != 1 {
		t.Errorf("the deleted room has more than its state: %q", left)
	}
}

func TestEncryptedRoomsRefusePlainText(t *testing.T) {
	r := newMLSRoom(t)
	seq := r.expect("", r.encrypted("ann1", "x")).Seq
	r.must("ann", Command{Kind: Set, Content: "joined", Detail: &Detail{Key: SettingHistory, Visibility: VisibilityJoined}})
	for _, c := range []Command{
		{Kind: Message, Content: EncryptedContent},
		{Kind: Action, Content: "waves"},
		{Kind: Leave, Content: "bye"},
		{Kind: Edit, Content: "plain", Detail: &Detail{Target: seq}},
		{Kind: Message, Detail: &Detail{Stream: &Stream{State: StreamOpen}}},
		{Kind: React, Detail: &Detail{Target: seq, Key: "x", Sent: 1}},
		{Kind: Set, Detail: &Detail{Key: SettingHistory}},
	} {
		r.expect(CodeEncrypted, r.from("ann", c))
	}
	r.expect(CodeEncrypted, r.from("dan", Command{Kind: Join, Rank: Owner, Detail: &Detail{Visibility: VisibilityAll}}))
	r.expect(CodeNotFound, r.from("dan", Command{Kind: Message, Content: "outsiders learn nothing"}))
	r.must("bea", Command{Kind: React, Detail: &Detail{Target: seq, Key: "x"}})

	plain := mlsRoom{newOptionsRoom(t)}
	for _, c := range []Command{plain.reset("ann1"), plain.encrypted("ann1", "x"), plain.from("ann", Command{Kind: Commit})} {
		plain.expect(CodeConflict, c)
	}
}

func TestEncryptedDirectRooms(t *testing.T) {
	r := newMLSRoom(t)
	create := func(user string) Command { return r.from(user, Command{Kind: Commit, Options: Derived}) }
	for other, detail := range map[string]*Detail{"dan": nil, "eve": {Sent: 1}} {
		r.id.Room = DirectID("ann", other)
		r.must("ann", Command{Kind: Message, Content: "plain", Detail: detail})
		r.expect(CodeConflict, create("ann"))
	}
	r.id.Room = DirectID("ann", "cid")
	r.expect("", Block("acme", "ann", "cid", "block", false))
	r.expect(CodeForbidden, create("cid"))
	for _, other := range []string{"cid", "bea"} {
		r.id.Room = DirectID("ann", other)
		r.expect(CodeNotFound, create("dan"))
		r.expect(CodeNotFound, r.reset("dan1"))
		r.expect("", create("ann"))
		r.expect(CodeExists, create("ann"))
		state, _ := Load(r.store, r.id)
		_, listed := Listed(r.store, parseJSON, Info{r.id, state}, other)
		_, owed := OwedOf(r.store, Inboxes, r.id)
		if updates, _, _ := Tell(r.store, parseJSON, r.id, Telling{Derived: true}); len(updates) != 2 || !listed || !owed {
			t.Errorf("%v has %d inbox updates; listed: %v, backlog: %v", r.id, len(updates), listed, owed)
		}
		checkReplay(t, r.store, r.id)
	}
	r.expect("", r.reset("bea1", "ann1"))
	r.expect(CodeEncrypted, r.from("ann", Command{Kind: Message, Detail: &Detail{Key: CallStarted}}))
	r.expect(CodeEncrypted, r.from("ann", Command{Kind: Message, Detail: &Detail{Key: GroupCallStarted}}))
	r.expect("", Block("acme", "ann", "bea", "block", false))
	r.expect("", r.encrypted("ann1", "a blocked user still reads"))
	r.must("bea", Command{Kind: Leave, Rank: Owner, Detail: &Detail{Subject: "bea"}})
	r.expect(CodeStaleGeneration, r.encrypted("ann1", "x"))
	r.expect(CodeStaleGeneration, r.reset("ann1", "bea1"))
	r.expect("", r.reset("ann1", "bea2"))
	checkReplay(t, r.store, r.id)
}

func TestDeletionRemovesCiphertextAndKeepsCommits(t *testing.T) {
	for name, deletion := range map[string]Command{
		"recall":  {Kind: Recall, Detail: &Detail{Target: 1, Upto: 99}},
		"erasure": {Kind: Recall, Detail: &Detail{Target: 1, Upto: 99, Subject: "ann"}},
		"expiry":  {Kind: Expire, Detail: &Detail{Target: 1, Upto: 99}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newMLSRoom(t)
			message, edit := r.encrypted("ann1", "ciphertext 1"), r.encrypted("ann1", "ciphertext 2")
			message.Detail.TTL = 60
			seq := r.expect("", message).Seq
			edit.Kind, edit.Detail.Target = Edit, seq
			r.expect("", edit)
			if x := r.message(seq).Detail.MLS; x.Data != "ciphertext 2" || !r.stores(r.id, "ciphertext 1") {
				t.Errorf("the folded message has %+v", x)
			}
			if late, _ := Folded(r.store, parseJSON, r.id, seq, Range{Now: 1 << 40}); late.Detail.MLS != nil {
				t.Error("the ciphertext is served after its TTL")
			}
			r.must("ann", deletion)
			if r.stores(r.id, "ciphertext") || !r.expect("", message).Duplicate {
				t.Error("the ciphertext is still stored, or a retry has brought it back")
			}
			checkReplay(t, r.store, r.id)
		})
	}
}

func TestOnlyANewEpochForcesAReset(t *testing.T) {
	r := newMLSRoom(t)
	needsReset := func(earlier Command) {
		t.Helper()
		r.expect(CodeStaleGeneration, earlier)
		r.expect(CodeStaleGeneration, r.encrypted("ann1", "x"))
		r.expect(CodeStaleGeneration, r.commit("ann1", MLS{}))
		r.expect("", r.reset("ann1"))
		r.expect("", r.encrypted("ann1", "x"))
	}
	importInto := func(group uint32, epoch uint64) {
		t.Helper()
		state, _ := Load(r.store, r.id)
		part := Part{ID: r.id, Access: state.Access, Stay: state.Stay}
		for _, b := range Read(r.store, r.id, 0, 99, 1<<20) {
			part.Events = append(part.Events, decodeJSON(t, b))
		}
		adopt, _ := part.Command()
		state.Epoch = epoch
		r.switchGroup(group)
		r.expect("", Command{ID: r.id, Kind: Renew, Placement: uint64(group)})
		r.expect("", adopt)
		r.expect("", Arrival(r.id, state))
	}
	beforeRecovery := r.reset("bea1")
	r.expect("", Command{ID: r.id, Kind: Renew, Placement: 3})
	needsReset(beforeRecovery)

	beforeMove, beforeRestore := r.encrypted("ann1", "x"), r.reset("bea1")
	importInto(7, Epoch(r.store, r.id))
	r.expect("", beforeMove)
	importInto(8, Epoch(r.store, r.id)+1)
	needsReset(beforeRestore)
}

func TestInvalidMLS(t *testing.T) {
	r := newMLSRoom(t)
	message := func(change func(*Command)) Command {
		c := r.encrypted("ann1", "x")
		change(&c)
		return c
	}
	for code, commands := range map[string][]Command{
		CodeBadRequest: {
			r.from("ann", Command{Kind: Create, Access: Channel, Detail: &Detail{Encrypted: true}}),
			RevokeDevices(r.id, "ann", "ann1"),
			r.commit("ann1", MLS{Revoked: []string{"ann2"}}),
			r.commit("ann1", MLS{Restart: true, Added: devices("bea1")}),
			r.commit("ann1", MLS{Restart: true, Added: devices("ann1"), Removed: []string{"ann1"}}),
			r.commit("ann2", MLS{Added: devices("ann2", "ann3")}),
			r.commit("ann2", MLS{Added: devices("ann2"), Removed: []string{"bea1"}}),
			r.commit("ann1", MLS{Removed: []string{"ann1"}}),
			r.commit("ann1", MLS{Added: []MLSDevice{{ID: "nobody's"}}}),
			r.commit("ann1", MLS{Info: strings.Repeat("f", fileIDBytes+1)}),
			r.reset("ann1", "bea1", "bea1"),
			r.reset("ann1", "bea\x00"),
			r.encrypted("ann1", ""),
			r.encrypted(strings.Repeat("a", deviceIDBytes+1), "x"),
			message(func(c *Command) { c.Content = "plain" }),
			message(func(c *Command) { c.Type = "file" }),
			message(func(c *Command) { c.Kind = Action }),
			message(func(c *Command) { c.Detail.MLS.Added = devices("ann1") }),
		},
		CodeEncrypted: {message(func(c *Command) { c.Detail.Metadata = "{}" })},
		CodeTooLarge: {
			r.commit("ann1", MLS{Welcome: strings.Repeat("w", ContentBytes)}),
			r.reset(numberedIDs("ann", maxAddedDevices+1)...),
			message(func(c *Command) {
				c.Detail.MLS.Data, c.Detail.Attachments = strings.Repeat("x", ContentBytes), attachmentList(strings.Repeat("n", MetadataBytes))
			}),
		},
	} {
		for i, c := range commands {
			if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), code) {
				t.Errorf("command %d: got %v, want %s", i, err, code)
			}
		}
	}
}

func TestRestoreDropsKeyPackages(t *testing.T) {
	r := newOptionsRoom(t)
	for collection, want := range map[string]string{RecordE2EEDevices: "value", RecordKeyPackages: ""} {
		put := PutRecord("acme", "ann", collection, "ann1", "value")
		r.expect("", put)
		e, _ := RecordOf(r.store, parseJSON, annsInbox, collection, "ann1")
		if e.DropSignIn(annsInbox); e.Content != want || !put.UsesE2EE() {
			t.Errorf("%s: restored %q, want %q; needs level 5: %v", collection, e.Content, want, put.UsesE2EE())
		}
	}
}
