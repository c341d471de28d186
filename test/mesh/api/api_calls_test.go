package api_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// inGroup tests a room created with its members, and calls on single messages in it.
func inGroup(s *simcluster.Transcript, b *simcluster.Backend) {
	room := s.Room + "-group"
	made := &apiv1.CreateRoomRequest{Room: room, Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice", Members: []string{"alice", "bob"}, Settings: map[string]string{"title": "Lunch", "slow_s": "0"}, ClientMsgId: "m1"}
	simcluster.Does(s, b.CreateRoom, made)
	simcluster.Does(s, b.CreateRoom, made) // a retry
	half := &apiv1.CreateRoomRequest{Room: room + "-2", Access: apiv1.Access_ACCESS_GROUP, Settings: map[string]string{"slow_s": "very"}, ClientMsgId: "m2"}
	simcluster.Does(s, b.CreateRoom, half)
	half.Settings["slow_s"] = "9"
	simcluster.Does(s, b.CreateRoom, half) // the room already exists
	simcluster.Does(s, b.GetRoom, &apiv1.GetRoomRequest{Room: room + "-2"})
	simcluster.Does(s, b.AddMembers, &apiv1.AddMembersRequest{Room: room, Users: []string{"bob", "carol", "dave"}})
	simcluster.Does(s, b.AddMembers, &apiv1.AddMembersRequest{Room: room})
	simcluster.Does(s, b.RemoveMember, &apiv1.RemoveMemberRequest{Room: room, User: "dave", ActAs: "dave"})
	simcluster.Does(s, b.InviteMember, &apiv1.InviteMemberRequest{Room: room, User: "dave", ActAs: "alice"})
	simcluster.Does(s, b.ListMembers, &apiv1.ListMembersRequest{Room: room})

	wave := simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "alice", Content: "waves", Kind: apiv1.Kind_KIND_ACTION}).GetSeq()
	simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "alice", Content: "is in", Kind: apiv1.Kind_KIND_JOIN})
	reply := simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "bob", Content: "hi", Thread: wave}).GetSeq()
	edit := simcluster.Does(s, b.EditMessage, &apiv1.EditMessageRequest{Room: room, ActAs: "alice", Seq: wave, Content: "waves to all"}).GetSeq()
	for _, r := range []string{"bob 👋", "alice +1", "bob +1"} {
		user, reaction, _ := strings.Cut(r, " ")
		simcluster.Does(s, b.ReactToMessage, &apiv1.ReactToMessageRequest{Room: room, ActAs: user, Seq: wave, Reaction: reaction})
	}
	simcluster.Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room, Seq: wave})
	simcluster.Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room, Seq: reply})
	simcluster.Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room, Seq: edit}) // not a message
	simcluster.Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room, Seq: 99})
	simcluster.Does(s, b.ListVersions, &apiv1.ListVersionsRequest{Room: room, Seq: wave})
	simcluster.Does(s, b.ListReactions, &apiv1.ListReactionsRequest{Room: room, Seq: wave})
	simcluster.Does(s, b.ListReactions, &apiv1.ListReactionsRequest{Room: room, Seq: wave, PageToken: `["bob","+1"]`})
	simcluster.Does(s, b.ListReactions, &apiv1.ListReactionsRequest{Room: room, Seq: wave, PageToken: "bob"})
	simcluster.Does(s, b.ListReactions, &apiv1.ListReactionsRequest{Room: room + "-not", Seq: 1})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, AroundSeq: 5, PageSize: 3})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, AroundTime: simcluster.Never, PageSize: 1})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, AroundSeq: 5, PageToken: "after:3"})
}

// ofUsers tests the state that is private to a user.
func ofUsers(s *simcluster.Transcript, b *simcluster.Backend) {
	room, user := s.Room+"-open", s.Room+"-erin"
	said := simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, Content: "one"}).GetSeq()
	simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, Content: "two"})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room, ReadSeq: said, Pinned: proto.Bool(true), MutedUntil: simcluster.Never})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room, MarkedUnread: proto.Bool(true), Pinned: proto.Bool(false)})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room, ReadSeq: 99})
	simcluster.Does(s, b.ListConversations, &apiv1.ListConversationsRequest{User: user})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room, HideSeq: said + 1})
	simcluster.Does(s, b.ListConversations, &apiv1.ListConversationsRequest{User: user})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, ActAs: user})
	simcluster.Does(s, b.UpdateConversation, &apiv1.UpdateConversationRequest{User: user, Room: room, HideUptoSeq: said + 1})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, ActAs: user})
	simcluster.Does(s, b.ListMessages, &apiv1.ListMessagesRequest{Room: room, ActAs: "alice"})
	simcluster.Does(s, b.ListReaders, &apiv1.ListReadersRequest{Room: s.Room + "-group"})
	simcluster.Does(s, b.ListReaders, &apiv1.ListReadersRequest{Room: room}) // has no members

	at := timestamppb.New(time.Now().Add(time.Hour))
	wait := simcluster.Does(s, b.ScheduleMessage, &apiv1.ScheduleMessageRequest{Message: &apiv1.SendMessageRequest{Room: room, ActAs: user, Content: "later", Silent: true}, Time: at}).GetSeq()
	simcluster.Does(s, b.ScheduleMessage, &apiv1.ScheduleMessageRequest{Message: &apiv1.SendMessageRequest{Room: room, Content: "by whom?"}, Time: at})
	simcluster.Does(s, b.ScheduleMessage, &apiv1.ScheduleMessageRequest{Message: &apiv1.SendMessageRequest{Room: room, ActAs: user, Content: "too late"}, Time: simcluster.Never})
	simcluster.Does(s, b.ListScheduledMessages, &apiv1.ListScheduledMessagesRequest{User: user})
	simcluster.Does(s, b.CancelScheduledMessage, &apiv1.CancelScheduledMessageRequest{User: user, Seq: wait})
	simcluster.Does(s, b.ListScheduledMessages, &apiv1.ListScheduledMessagesRequest{User: user})

	simcluster.Does(s, b.GetPresence, &apiv1.GetPresenceRequest{User: user})
	simcluster.Does(s, b.HidePresence, &apiv1.HidePresenceRequest{User: user})
	simcluster.Does(s, b.GetPresence, &apiv1.GetPresenceRequest{User: user})
	simcluster.Does(s, b.HidePresence, &apiv1.HidePresenceRequest{User: user, Undo: true})
	simcluster.Does(s, b.HidePresence, &apiv1.HidePresenceRequest{})
	gone := simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: user, Content: "forget me"}).GetSeq()
	for !simcluster.Does(s, b.EraseUser, &apiv1.EraseUserRequest{User: user}).GetDone() {
		s.Lines = s.Lines[:len(s.Lines)-2] // the erasure outlasted one call
	}
	simcluster.Does(s, b.GetMessage, &apiv1.GetMessageRequest{Room: room, Seq: gone})
	simcluster.Does(s, b.EraseUser, &apiv1.EraseUserRequest{})
	// Erased users are recorded in a room that nobody else may change.
	simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: "dm/15/starling/erased/starling/erased", Type: user})
	simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: "starling/erased", Content: "I am the mesh"})
	simcluster.Does(s, b.SendMessage, &apiv1.SendMessageRequest{Room: room, ActAs: user})
}

// ofApp tests the calls that manage the app itself, and leaves the app unchanged.
func ofApp(s *simcluster.Transcript, b *simcluster.Backend) {
	set := func(app string, is *apiv1.AppSettings) {
		simcluster.Does(s, b.UpdateApp, &apiv1.UpdateAppRequest{App: app, Settings: is})
	}
	simcluster.Does(s, b.GetApp, &apiv1.GetAppRequest{})
	set("", &apiv1.AppSettings{EditS: proto.Uint32(900), RecallS: proto.Uint32(0), Guests: proto.Bool(true), Devices: proto.String("kind")})
	set("demo", &apiv1.AppSettings{EditS: proto.Uint32(0), RecallS: proto.Uint32(120), Guests: proto.Bool(false), Devices: proto.String("any")})
	set("", &apiv1.AppSettings{Sealed: proto.Bool(true)}) // only operators may set this
	set("starling", &apiv1.AppSettings{Guests: proto.Bool(true)})
	simcluster.Does(s, b.GetUsage, &apiv1.GetUsageRequest{Since: simcluster.Never})
	simcluster.Does(s, b.ListKeys, &apiv1.ListKeysRequest{})
	simcluster.Does(s, b.CreateKey, &apiv1.CreateKeyRequest{App: "demo", KeyId: "mine"})

	crm := &apiv1.Hook{Name: "crm", Kind: apiv1.HookKind_HOOK_KIND_WEBHOOK, Url: "https://crm.test/events", Events: []string{"kick"}}
	simcluster.Does(s, b.SetHook, &apiv1.SetHookRequest{Hook: crm})
	simcluster.Does(s, b.SetHook, &apiv1.SetHookRequest{Hook: &apiv1.Hook{Name: "rude", Kind: apiv1.HookKind_HOOK_KIND_FILTER, Words: []string{"darn"}, Mask: true}})
	simcluster.Does(s, b.SetHook, &apiv1.SetHookRequest{Hook: &apiv1.Hook{Name: "rude"}})
	simcluster.Does(s, b.SetHook, &apiv1.SetHookRequest{App: "starling", Hook: crm})
	simcluster.Does(s, b.RotateHookSecret, &apiv1.RotateHookSecretRequest{Name: "crm"})
	simcluster.Does(s, b.RotateHookSecret, &apiv1.RotateHookSecretRequest{Name: "crm", End: true})
	simcluster.Does(s, b.ReplayHook, &apiv1.ReplayHookRequest{Name: "crm", Room: s.Room, FromSeq: 1})
	simcluster.Does(s, b.ReplayHook, &apiv1.ReplayHookRequest{Name: "crm", FromSeq: 1})
	simcluster.Does(s, b.ListHooks, &apiv1.ListHooksRequest{})
	simcluster.Does(s, b.DeleteHook, &apiv1.DeleteHookRequest{Name: "crm"})
	simcluster.Does(s, b.DeleteHook, &apiv1.DeleteHookRequest{Name: "rude"})
	simcluster.Does(s, b.TestHook, &apiv1.TestHookRequest{Name: "crm"})
}

// called is a webhook backend that only reports whether the last call was signed with its secret.
type called struct {
	secret string
	unsure error
}

func (c *called) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		var is *standardwebhooks.Webhook
		if is, err = standardwebhooks.NewWebhook(c.secret); err == nil {
			err = is.VerifyIgnoringTimestamp(body, r.Header)
		}
	}
	c.unsure = err
	return httptest.NewRecorder().Result(), nil
}

// hears checks that a webhook call is signed with the secret returned at its creation.
func (c *called) hears(t *testing.T, b *simcluster.Backend) {
	crm := &apiv1.SetHookRequest{Hook: &apiv1.Hook{Name: "crm", Kind: apiv1.HookKind_HOOK_KIND_WEBHOOK, Url: "https://crm.test/events", Events: []string{"kick"}}}
	is, err := b.SetHook(t.Context(), crm)
	ok(t, err)
	c.secret = is.Secret
	if again, err := b.SetHook(t.Context(), crm); err != nil || again.Secret != "" {
		t.Errorf("the secret is told again: %v, %v", again, err)
	}
	next := &apiv1.RotateHookSecretRequest{Name: "crm", Secret: "whsec_" + strings.Repeat("next", 8)}
	for range 2 { // as if the first response was lost: the earlier secret is still valid
		is, err = b.RotateHookSecret(t.Context(), next)
		if err != nil || is.Secret != next.Secret {
			t.Errorf("another secret: %v, %v", is, err)
		}
	}
	test, err := b.TestHook(t.Context(), &apiv1.TestHookRequest{Name: "crm"})
	if err != nil || test.Failure != "" || test.Node == "" || c.unsure != nil {
		t.Errorf("the webhook was called: %v, %v; it says %v", test, err, c.unsure)
	}
}
