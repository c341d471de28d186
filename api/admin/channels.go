package admin

// DefaultChannelPage and MaxChannelPage are the default and the largest limit of [Channels].
const DefaultChannelPage, MaxChannelPage = 50, 100

// Channels returns a page of the public channels: the rooms that any user may read and join.
var Channels = Define[ChannelsArgs, ChannelPage](Spec{Name: "channels", Permission: RoomRead})

// ChannelsArgs are the arguments of [Channels].
type ChannelsArgs struct {
	// Query is "" for all channels. Otherwise the name must contain each of its words. A channel's name is
	// its title, or else its ID.
	Query  string `arg:"optional"`
	Cursor string `arg:"optional"` // ChannelPage.Cursor of the previous page
	Limit  uint32 `arg:"optional"`
	// Exact requires the query to be the whole name or ID.
	Exact bool `arg:"flag=exact"`
}

// Channel describes a public channel. Long texts are shortened.
type Channel struct {
	Room    string `json:"room"`
	Title   string `json:"title,omitzero"`
	Topic   string `json:"topic,omitzero"` // or else the description
	Members uint32 `json:"members"`
	Joined  bool   `json:"joined,omitzero"` // the caller is a member
	// Archived means that the channel takes no new content until an admin reopens it.
	Archived bool `json:"archived,omitzero"`
}

// ChannelPage is the result of [Channels].
type ChannelPage struct {
	// Channels are sorted by name.
	Channels []Channel `json:"channels"`
	// Cursor continues the list; "" = this is the end.
	Cursor string `json:"cursor,omitzero"`
	// Incomplete means that channels may be missing, for example because a group did not answer.
	Incomplete bool `json:"incomplete,omitzero"`
}
