package api_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Lists are paginated, messages in both directions, and an export has all of a user's messages.
func TestAPIPages(t *testing.T) {
	inOneNodeAPI(t, func(t *testing.T, w *simcluster.World) {
		ctx, shop := t.Context(), w.Backend(w.Key, simcluster.Server, 0)
		defer shop.HTTP.CloseIdleConnections()
		for i := range 820 {
			r := &apiv1.SendMessageRequest{Room: fmt.Sprint("room-", i%2), ActAs: "alice", Content: fmt.Sprint(i)}
			if i%10 == 2 {
				r.ActAs = "bob"
			}
			_, err := shop.SendMessage(ctx, r)
			ok(t, err)
		}
		list := func(token string) *apiv1.ListMessagesResponse {
			page, err := shop.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: "room-0", PageSize: 200, PageToken: token})
			ok(t, err)
			return page
		}
		newest := list("")
		before := list(newest.OlderPageToken)
		if n, m := len(newest.Messages), len(before.Messages); n != 200 || m != 200 || before.Messages[0].Seq != 11 || newest.Messages[199].Content != "818" {
			t.Errorf("pages of %d and %d, %v", n, m, before)
		}
		if first := list(before.OlderPageToken); len(first.Messages) != 10 || first.OlderPageToken != "" {
			t.Errorf("the first page is %v", first)
		}
		if after := list(before.NewerPageToken); len(after.Messages) != 200 || after.Messages[0].Seq != 211 {
			t.Errorf("after the older page come %v", after)
		}
		if nothing := list(newest.NewerPageToken); len(nothing.Messages) != 0 || nothing.NewerPageToken != newest.NewerPageToken {
			t.Errorf("after the newest come %v", nothing)
		}
		_, err := shop.ListMessages(ctx, &apiv1.ListMessagesRequest{Room: "none"})
		simcluster.Refuses(t, "a room that is not there", err, "not_found/not_found")

		_, err = shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "room-0", ActAs: "alice", Content: strings.Repeat("x", 70<<10)})
		simcluster.Refuses(t, "a text that no frame holds", err, "invalid_argument/too_large")
		for i := range 20 {
			_, err = shop.SetSetting(ctx, &apiv1.SetSettingRequest{Room: "room-0", Name: fmt.Sprint("s", i), Value: strings.Repeat("x", 4<<10)})
			ok(t, err)
		}
		if is, err := shop.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "room-0"}); err != nil || len(is.Settings) != 20 {
			t.Errorf("a room with many long settings: %d of them, %v", len(is.GetSettings()), err)
		}
		_, err = shop.EditMessage(ctx, &apiv1.EditMessageRequest{Room: "room-0", ActAs: "alice", Seq: 1, Content: "zero"})
		ok(t, err)

		said, pages := 0, 0
		for token := ""; pages == 0 || token != ""; pages++ {
			page, err := shop.ExportUser(ctx, &apiv1.ExportUserRequest{User: "alice", PageToken: token})
			ok(t, err)
			for _, m := range page.Messages {
				if m.User != "alice" {
					t.Fatalf("alice's export has %v", m)
				}
			}
			said, token = said+len(page.Messages), page.NextPageToken
		}
		if said != 739 || pages < 2 {
			t.Errorf("alice has said %d things on %d pages, not 739 on some, with the one that she has changed", said, pages)
		}
	})
}

// A node cut off from some rooms reports a list as incomplete and refuses an export without them.
func TestAPISaysWhatItLacks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "sin")
		w.Survive = geo.SurviveNone // each region's rooms are stored only on its own node
		w.Start("fra-1")
		w.Start("sin-1")
		time.Sleep(5 * time.Second)
		ctx, shop := t.Context(), w.Backend(w.Key, simcluster.Server, 1)
		defer shop.HTTP.CloseIdleConnections()
		for _, incomplete := range []bool{false, true} {
			if incomplete {
				w.Kill("fra-1", 0)
				time.Sleep(time.Minute)
			}
			list, err := shop.ListRooms(ctx, &apiv1.ListRoomsRequest{})
			if err != nil || list.Incomplete != incomplete {
				t.Errorf("a list: %v, %v, not %v", list, err, incomplete)
			}
			_, err = shop.ExportUser(ctx, &apiv1.ExportUserRequest{User: "alice"})
			if (err != nil) != incomplete {
				t.Errorf("an export: %v, not %v", err, incomplete)
			}
		}
		w.StopAll()
	})
}

// A backend sees the same conversations as its users do.
func TestAPIListsConversations(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		ctx, shop := t.Context(), w.Backend(w.Key, simcluster.Server, 1)
		defer shop.HTTP.CloseIdleConnections()
		for _, room := range []string{"~fra/a", "~fra/b", "~sin/c"} {
			_, err := shop.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP})
			ok(t, err)
			_, err = shop.AddMember(ctx, &apiv1.AddMemberRequest{Room: room, User: "bob"})
			ok(t, err)
		}
		_, err := shop.RemoveMember(ctx, &apiv1.RemoveMemberRequest{Room: "~fra/b", User: "bob"})
		ok(t, err)
		first, err := shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "~sin/c", Content: "hello"})
		ok(t, err)
		time.Sleep(time.Second)
		_, err = shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "~fra/a", Content: "for bob", Mentions: &apiv1.Mentions{Users: []string{"bob"}}})
		ok(t, err)
		time.Sleep(5 * time.Second)                                                                                              // inboxes are updated
		_, err = shop.UpdateConversation(ctx, &apiv1.UpdateConversationRequest{User: "bob", Room: "~sin/c", ReadSeq: first.Seq}) // not an inbox update
		ok(t, err)
		list, err := shop.ListConversations(ctx, &apiv1.ListConversationsRequest{User: "bob"})
		ok(t, err)
		if len(list.Conversations) != 2 || list.Unread != 1 || list.NextPageToken != "" || list.Conversations[1].Room != "~sin/c" {
			t.Fatalf("bob is in %v", list)
		}
		if a := list.Conversations[0]; a.Room != "~fra/a" || a.Unread != 1 || a.Mentions != 1 || a.Last.GetContent() != "for bob" || a.Role != apiv1.Role_ROLE_MEMBER {
			t.Errorf("the first one is %v", a)
		}
		list, err = shop.ListConversations(ctx, &apiv1.ListConversationsRequest{User: "nobody"})
		if err != nil || len(list.Conversations) > 0 {
			t.Errorf("nobody is in %v, %v", list, err)
		}
		rooms, err := shop.ListRooms(ctx, &apiv1.ListRoomsRequest{})
		if err != nil || len(rooms.Rooms) != 3 {
			t.Errorf("the rooms are %v, %v", rooms, err)
		}
	})
}
