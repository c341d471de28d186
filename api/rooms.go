package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/rooms/spelling"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// idOf is the id under which a change takes effect once: of the request, of the header, or
// any, for our own retries.
func idOf(ctx context.Context, given string) string {
	return cmp.Or(given, ctx.Value(callKey{}).(*call).key, rand.Text())
}

// change has something happen in a room.
func change(ctx context.Context, p *wire.Publish) (*apiv1.Ack, error) {
	p.ClientMsgId = idOf(ctx, p.ClientMsgId)
	return acked(ctx, &wire.Frame{Body: &wire.Frame_Publish{Publish: p}})
}

func acked(ctx context.Context, f *wire.Frame) (*apiv1.Ack, error) {
	answer, err := ask(ctx, f)
	if err != nil {
		return nil, err
	}
	a := answer.GetAck()
	if a.GetDuplicate() {
		ctx.Value(callKey{}).(*call).replayed.Store(true)
	}
	return ackOf(a), nil
}

func ackOf(a *wire.Ack) *apiv1.Ack {
	return &apiv1.Ack{Seq: a.GetSeq(), MessageId: a.GetMsgId(), Time: timeOf(a.GetTsMs()), Queued: a.GetLevel() == wire.AckLevel_ACK_LEVEL_ACCEPTED}
}

func timeOf(ms int64) *timestamppb.Timestamp {
	if ms == 0 {
		return nil
	}
	return timestamppb.New(time.UnixMilli(ms))
}

// query calls an operation on the node.
func query[A, R any](ctx context.Context, op admin.Op[A, R], args A) (R, error) {
	result, _, err := queryPage(ctx, op, args)
	return result, err
}

// queryPage is like query but also returns the size of the answer in bytes.
func queryPage[A, R any](ctx context.Context, op admin.Op[A, R], args A) (result R, size int, err error) {
	q := op.Query(args)
	answer, err := ask(ctx, &wire.Frame{Body: &wire.Frame_Query{Query: q}})
	if err != nil {
		return result, 0, err
	}
	doc := answer.GetAnswer().GetJson()
	if result, err = op.Decode(doc); err != nil {
		return result, 0, wire.Errorf(wire.CodeInternal, "invalid response to query %q: %v", q.What, err)
	}
	return result, len(doc), nil
}

// more reports whether a list may go on after a page: it has as many entries as one may have,
// or so many bytes that some may have been left out.
func more(entries, most, size int) bool {
	return entries > 0 && (entries >= most || size > wire.ClientFrame/2)
}

// partOf is the id of one of several changes that a request with an id makes.
func partOf(id, part string) string {
	hash := sha256.Sum256([]byte(id + "\n" + part))
	return hex.EncodeToString(hash[:16])
}

func (service) CreateRoom(ctx context.Context, r *apiv1.CreateRoomRequest) (*apiv1.Ack, error) {
	if n := len(r.Members); n > 0 {
		if err := atMost(AddedMembers, n, "members"); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) { // before the room exists and has members
		if err := spelling.CheckSetting(name, r.Settings[name]); err != nil && r.Time == nil {
			return nil, err
		}
	}
	id := idOf(ctx, r.ClientMsgId)
	ack, err := acked(ctx, &wire.Frame{Body: &wire.Frame_Create{Create: &wire.Create{
		Room: r.Room, Access: wire.Access(r.Access), ActAs: r.ActAs, ClientMsgId: id, SentMs: millis(r.Time), Encrypted: r.Encrypted,
	}}})
	if err != nil {
		return nil, err
	}
	var furnish []*wire.Frame
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		actAs := r.ActAs
		if name == room.SettingHold && r.Time == nil { // no user may set it, not even the owner
			actAs = ""
		}
		furnish = append(furnish, &wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{
			Room: r.Room, Kind: wire.Kind_KIND_SET, ActAs: actAs, ClientMsgId: partOf(id, name), Content: r.Settings[name], Detail: &wire.Detail{Key: name, SentMs: millis(r.Time)},
		}}})
	}
	results := askAll(ctx, furnish)
	joins := addAll(ctx, r.Room, r.Members, partOf(id, "join"), &wire.Detail{SentMs: millis(r.Time)})
	for _, is := range append(results, joins...) {
		if is.err != nil && wire.Code(is.err) != wire.CodeAlreadyMember { // who makes the room is one
			return nil, is.err
		}
	}
	return ack, nil
}

func (service) GetRoom(ctx context.Context, r *apiv1.GetRoomRequest) (*apiv1.Room, error) {
	is, err := query(ctx, admin.ShowRoom, admin.ShowRoomArgs{Room: r.Room})
	if err != nil {
		return nil, err
	}
	answer := &apiv1.Room{
		Room: r.Room, Access: apiv1.Access(apiv1.Access_value["ACCESS_"+strings.ToUpper(is.Access)]), Seq: is.Seq,
		Messages: is.Messages, Members: is.Members, Pinned: is.Pinned, Settings: map[string]string{}, HidesHistory: is.HidesHistory, Encrypted: is.Encrypted,
	}
	for _, s := range is.Settings {
		answer.Settings[s.Name] = s.Value
	}
	return answer, nil
}

// roomsOfPage is how many rooms the query "rooms" returns at most.
const roomsOfPage = 500

func (service) ListRooms(ctx context.Context, r *apiv1.ListRoomsRequest) (*apiv1.ListRoomsResponse, error) {
	rooms, next, err := roomsMatching(ctx, r.Query, r.PageToken)
	if err != nil {
		return nil, err
	}
	missing, err := missingGroups(ctx)
	return &apiv1.ListRoomsResponse{Rooms: rooms, NextPageToken: next, Incomplete: len(missing) > 0}, err
}

// roomsMatching is roomsAfter for the rooms whose title has the words, if there are any.
func roomsMatching(ctx context.Context, words, after string) (rooms []*apiv1.Room, next string, err error) {
	if words == "" {
		return roomsAfter(ctx, after)
	}
	page, err := query(ctx, admin.FindRooms, admin.FindRoomsArgs{Query: words, After: after})
	for _, found := range page.Rooms {
		rooms = append(rooms, &apiv1.Room{Room: found.Room, Seq: found.Seq})
	}
	return rooms, page.Next, err
}

// missingGroups are those whose rooms are in no list now.
func missingGroups(ctx context.Context) (groups []uint32, err error) {
	return query(ctx, admin.MissingGroups, admin.NoArgs{})
}

// inboxes is how the names of inboxes begin, and lastInbox comes after all of them. They are
// rooms too, as many as there are users, but none that one makes.
var (
	inboxes   = room.InboxID("")
	lastInbox = inboxes + "\U0010ffff"
)

// roomsAfter returns the rooms after one, in the order of their names, and the one after which
// there may be more.
func roomsAfter(ctx context.Context, after string) (rooms []*apiv1.Room, next string, err error) {
	for next = after; len(rooms) == 0; {
		page, size, err := queryPage(ctx, admin.Rooms, admin.RoomsArgs{After: next})
		if err != nil {
			return nil, "", err
		}
		for _, is := range page {
			if !strings.HasPrefix(is.Room, inboxes) {
				rooms = append(rooms, &apiv1.Room{Room: is.Room, Seq: is.Seq})
			}
		}
		if !more(len(page), roomsOfPage, size) {
			return rooms, "", nil
		}
		if next = page[len(page)-1].Room; strings.HasPrefix(next, inboxes) {
			next = lastInbox
		}
	}
	return rooms, next, nil
}

func (service) DeleteRoom(ctx context.Context, r *apiv1.DeleteRoomRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{Room: r.Room, Kind: wire.Kind_KIND_DELETE, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId})
}

func (service) SetSetting(ctx context.Context, r *apiv1.SetSettingRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_SET, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId,
		Content: r.Value, Detail: &wire.Detail{Key: r.Name},
	})
}
