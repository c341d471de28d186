package mcpserver

import (
	"cmp"
	"context"
	"strings"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

type listRoomsInput struct {
	PageToken string `json:"page_token,omitempty" jsonschema:"The next_page_token of the previous page."`
}

type listRoomsOutput struct {
	Rooms         []roomEntry `json:"rooms"`
	NextPageToken string      `json:"next_page_token,omitempty" jsonschema:"Set if there may be more rooms."`
	Incomplete    bool        `json:"incomplete,omitempty" jsonschema:"Some rooms are missing because part of the cluster is unreachable."`
}

type roomEntry struct {
	Room string `json:"room"`
	Seq  uint64 `json:"seq" jsonschema:"The seq of the room's last event."`
}

func listRooms(ctx context.Context, a Agent, in listRoomsInput) (listRoomsOutput, error) {
	page, err := api.Invoke(ctx, a.Caller, apiv1.Server.ListRooms, &apiv1.ListRoomsRequest{PageToken: in.PageToken})
	out := listRoomsOutput{Rooms: []roomEntry{}, NextPageToken: page.GetNextPageToken(), Incomplete: page.GetIncomplete()}
	for _, r := range page.GetRooms() {
		out.Rooms = append(out.Rooms, roomEntry{r.Room, r.Seq})
	}
	return out, err
}

type listConversationsInput struct {
	User      string `json:"user,omitempty" jsonschema:"Whose conversations to list. Only a backend token may name another user than its own."`
	PageToken string `json:"page_token,omitempty" jsonschema:"The next_page_token of the previous page."`
}

type listConversationsOutput struct {
	Conversations []conversation `json:"conversations"`
	NextPageToken string         `json:"next_page_token,omitempty" jsonschema:"Set if there may be more conversations."`
}

type conversation struct {
	Room     string   `json:"room"`
	Title    string   `json:"title,omitempty"`
	Unread   uint64   `json:"unread" jsonschema:"The number of unread messages."`
	Mentions uint32   `json:"mentions,omitempty" jsonschema:"The number of unread messages that mention the user."`
	ReadSeq  uint64   `json:"read_seq" jsonschema:"The seq up to which the user has read."`
	Last     *message `json:"last,omitempty" jsonschema:"The start of the last message."`
	Preview  string   `json:"preview,omitempty" jsonschema:"The last message as readable text, which is never raw JSON."`
}

func listConversations(ctx context.Context, a Agent, in listConversationsInput) (listConversationsOutput, error) {
	page, err := api.Invoke(ctx, a.Caller, apiv1.Server.ListConversations,
		&apiv1.ListConversationsRequest{User: cmp.Or(in.User, a.User), PageToken: in.PageToken})
	out := listConversationsOutput{Conversations: []conversation{}, NextPageToken: page.GetNextPageToken()}
	for _, c := range page.GetConversations() {
		entry := conversation{Room: c.Room, Title: c.Title, Unread: c.Unread, Mentions: c.Mentions, ReadSeq: c.ReadSeq, Preview: c.Preview}
		if c.Last != nil {
			entry.Last = new(messageOf(c.Last))
		}
		out.Conversations = append(out.Conversations, entry)
	}
	return out, err
}

type getRoomInput struct {
	Room string `json:"room" jsonschema:"The room's ID."`
}

type getRoomOutput struct {
	Room     string            `json:"room"`
	Access   string            `json:"access" jsonschema:"The room's type, such as open, group or direct."`
	Seq      uint64            `json:"seq" jsonschema:"The seq of the room's last event."`
	Members  uint32            `json:"members" jsonschema:"The number of members."`
	Settings map[string]string `json:"settings,omitempty"`
	Pinned   []uint64          `json:"pinned,omitempty" jsonschema:"The seqs of the pinned messages."`
}

func getRoom(ctx context.Context, a Agent, in getRoomInput) (getRoomOutput, error) {
	r, err := api.Invoke(ctx, a.Caller, apiv1.Server.GetRoom, &apiv1.GetRoomRequest{Room: in.Room})
	if err != nil {
		return getRoomOutput{}, err
	}
	return getRoomOutput{r.Room, enumName(r.Access.String(), "ACCESS_"), r.Seq, r.Members, r.Settings, r.Pinned}, nil
}

// enumName returns the name of an enum's value as the command line spells it.
func enumName(value, prefix string) string { return strings.ToLower(strings.TrimPrefix(value, prefix)) }
