package room

import (
	"encoding/binary"
	"math"
	"reflect"
	"slices"
	"testing"
)

// storedRoom is a room whose state and events are written directly, without the rules.
type storedRoom struct {
	*memory
	id     ID
	state  State
	events []Event
}

// storedEventBytes is the size of each event of a storedRoom.
const storedEventBytes = 1 + 8

func newStoredRoom(name string, state State, events ...Event) *storedRoom {
	state.Epoch, state.Head = 1, uint64(len(events))
	r := &storedRoom{newMemory(), ID{"acme", name}, state, events}
	NewMachine(Config{}).writeState(r, &cached{id: r.id, state: state})
	for i := range events {
		events[i].Seq = uint64(i + 1)
		r.Set(appendEventKey(nil, r.id, events[i].Seq), appendNumber(nil, eventVersion, uint64(i)))
	}
	return r
}

func (r *storedRoom) decode(b []byte) (Event, error) {
	return r.events[binary.BigEndian.Uint64(b)], nil
}

func (r *storedRoom) setStanding(user string, is Standing) {
	r.Set(appendMemberKey(nil, r.id, user), is.append(nil))
}

func (r *storedRoom) expectPage(t *testing.T, in Range, wantFirst, wantLast uint64, want ...uint64) {
	t.Helper()
	events, first, last := History(r, r.decode, r.id, in)
	var got []uint64
	for _, e := range events {
		got = append(got, e.Seq)
	}
	if !slices.Equal(got, want) || first != wantFirst || last != wantLast {
		t.Errorf("%+v: got %v, complete from %d to %d; want %v, from %d to %d", in, got, first, last, want, wantFirst, wantLast)
	}
}

func TestHistoryPageBounds(t *testing.T) {
	const all, two = math.MaxInt, 2 * storedEventBytes
	r := newStoredRoom("team", State{Access: Open}, slices.Repeat([]Event{{Kind: Message}}, 6)...)
	r.expectPage(t, Range{After: 2, Bytes: all}, 3, 2)
	r.expectPage(t, Range{After: 2, Bytes: all, Newest: true}, 3, 2)
	r.expectPage(t, Range{After: 4, Before: 3, Limit: 9}, 5, 4)
	r.expectPage(t, Range{After: 4, Before: 6, Limit: 9, Bytes: all}, 5, 5, 5)
	r.expectPage(t, Range{After: 4, Before: 99, Limit: 9, Bytes: all}, 5, 6, 5, 6)
	r.expectPage(t, Range{Limit: 9}, 1, 1, 1)
	r.expectPage(t, Range{Limit: 9, Bytes: two - 1}, 1, 1, 1)
	r.expectPage(t, Range{Limit: 9, Bytes: two}, 1, 2, 1, 2)
	r.expectPage(t, Range{Limit: 9, Bytes: two, Newest: true}, 5, 6, 5, 6)
	r.expectPage(t, Range{Limit: 9, Bytes: all, Hidden: Hidden{2, 3, 6, 9}}, 1, 6, 1, 4, 5)
	r.expectPage(t, Range{After: 1, Limit: 9, Bytes: all, Hidden: Hidden{1, 2, 4, 5}, Newest: true}, 2, 6, 3, 6)

	r = newStoredRoom("team", State{Access: Open}, Event{Kind: Create}, Event{Kind: Edit}, Event{Kind: Recall}, Event{Kind: React}, Event{Kind: Pin},
		Event{Kind: Invite}, Event{Kind: Expire}, Event{Kind: Describe}, Event{Kind: FollowThread}, Event{Kind: Message, Detail: &Detail{Thread: 1}})
	r.expectPage(t, Range{Limit: 9, Bytes: all}, 1, 10, 1, 6)
}

func TestHistoryScanIsBounded(t *testing.T) {
	r := newStoredRoom("team", State{Access: Open}, slices.Repeat([]Event{{Kind: React}}, maxHistoryScan+5)...)
	r.expectPage(t, Range{Limit: 1}, 1, maxHistoryScan)
	r.expectPage(t, Range{Limit: 1, Newest: true}, 6, maxHistoryScan+5)
}

func TestHistoryPanicsOnDamagedEvents(t *testing.T) {
	for code, damage := range map[string]func(s Store, key []byte){
		CodeInternal:    Store.Delete,
		CodeNewerFormat: func(s Store, key []byte) { s.Set(key, appendNumber(nil, eventVersion+1, 0)) },
	} {
		t.Run(code, func(t *testing.T) {
			r := newStoredRoom("team", State{Access: Open}, Event{Kind: Message})
			damage(r, appendEventKey(nil, r.id, 1))
			defer func() {
				if refusal, _ := recover().(*Refusal); codeOf(refusal) != code {
					t.Errorf("panicked with %v", refusal)
				}
			}()
			History(r, r.decode, r.id, Range{Limit: 1})
		})
	}
}

func TestFoldedAppliesFloorAndTTL(t *testing.T) {
	expiring := &Detail{TTL: 2, Mentions: []string{"bea"}, Everyone: Member, Here: true, Metadata: "{}", Attachments: "[]", Forward: &Forward{User: "cid"}, Stream: &Stream{}}
	r := newStoredRoom("team", State{Access: Group, Rules: Rules{Marked: true}},
		Event{Kind: Message}, Event{Kind: Message}, Event{Kind: Message, Detail: &Detail{Thread: 1}}, Event{Kind: Message, Detail: &Detail{Thread: 2}},
		Event{Kind: Message, Type: "note", Content: "soon gone", TS: 500, Detail: expiring}, Event{Kind: Join})
	r.setStanding("bea", Standing{Role: Member, Floor: 2})
	for seq, want := range map[uint64]struct{ ok, rootUnavailable bool }{1: {}, 2: {}, 3: {true, true}, 4: {ok: true}, 5: {ok: true}, 6: {}} {
		if s, ok := Folded(r, r.decode, r.id, seq, Range{Reader: "bea"}); ok != want.ok || s.RootUnavailable != want.rootUnavailable {
			t.Errorf("event %d: got %+v, %v; want %+v", seq, s, ok, want)
		}
	}
	if page, _, _ := History(r, r.decode, r.id, Range{Reader: "bea", Limit: 1}); page[0].Seq != 5 {
		t.Errorf("the history above the floor starts with %+v", page)
	}
	if s, _ := Folded(r, r.decode, r.id, 5, Range{Now: 2499}); s.Gone || !reflect.DeepEqual(s.Event, r.events[4]) {
		t.Errorf("before its TTL has passed: %+v", s)
	}
	if s, _ := Folded(r, r.decode, r.id, 5, Range{Now: 2500}); !s.Gone || s.Type+s.Content != "" || !reflect.DeepEqual(s.Detail, &Detail{TTL: 2}) {
		t.Errorf("after its TTL has passed: %+v with %+v", s, s.Detail)
	}
}

func TestEditChangesTheTypeOnlyIfItHasOne(t *testing.T) {
	r := newOptionsRoom(t)
	seq := r.must("ann", Command{Kind: Message, Type: "note", Content: "a"}).Seq
	for _, step := range [][2]string{{"", "note"}, {"poll", "poll"}} {
		r.must("ann", Command{Kind: Edit, Type: step[0], Content: "b", Detail: &Detail{Target: seq}})
		if got := r.message(seq).Type; got != step[1] {
			t.Errorf("after an edit with the type %q, the type is %q", step[0], got)
		}
	}
}

func TestLastMessageSearchIsBounded(t *testing.T) {
	for joins, want := range map[int]uint64{0: 2, 1: 2, maxPreviewScan - 1: 2, maxPreviewScan + previewPageSize: 0} {
		events := append([]Event{{Kind: Message}, {Kind: Message}}, slices.Repeat([]Event{{Kind: Join}}, joins)...)
		r := newStoredRoom("team", State{Access: Open}, events...)
		f := fanout{Reader: r, decode: r.decode, id: r.id, state: r.state, head: r.state.Head}
		last, _ := f.lastMessage()
		if got := last.Seq; got != want {
			t.Errorf("after %d joins the last message is %d, want %d", joins, got, want)
		}
	}
}

func TestListForSkipsUnreadableRooms(t *testing.T) {
	s := newFixture()
	for name, access := range map[string]Access{"a": Group, "b": Open, "c": Open, "d": Open, "e": Group, "f": Open} {
		s.must(t, Command{ID: ID{"acme", name}, User: "ann", ClientMsgID: "1", Kind: Create, Access: access})
	}
	s.must(t, Command{ID: ID{"acme", "c"}, User: "ann", ClientMsgID: "2", Kind: Delete})
	for _, c := range []struct {
		user, after string
		limit       int
		want        string
	}{{"eve", "", 9, "bdf"}, {"eve", "", 2, "bd"}, {"eve", "b", 1, "d"}, {"eve", "", 0, ""}, {"ann", "", 4, "abde"}, {"", "", 3, "abd"}, {"", "", 9, "abdef"}} {
		got := ""
		for _, info := range ListFor(s.store, "acme", c.user, c.after, c.limit) {
			got += info.ID.Room
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
