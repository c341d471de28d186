package admin

// SaveMessageArgs are the arguments of SaveMessage and UnsaveMessage.
type SaveMessageArgs struct {
	Room string
	Seq  uint64 `arg:"bits=53"`
}

// SaveMessageResult is the result of SaveMessage and UnsaveMessage.
type SaveMessageResult struct {
	// Changed is false if the list already had the requested state.
	Changed bool `json:"changed"`
}

// SavedMessagesArgs are the arguments of SavedMessages.
type SavedMessagesArgs struct {
	Cursor string `arg:"optional"` // SavedPage.Cursor of the previous page
	Limit  uint32 `arg:"optional"` // 20 by default, at most 50
}

// The values of SavedMessage.State.
const (
	SavedGone        = "gone"        // the message is deleted or hidden, or the user may no longer read it
	SavedUnavailable = "unavailable" // this node cannot read the room now
)

// SavedMessage is a saved message as its user sees it now.
type SavedMessage struct {
	Room  string `json:"room"`
	Seq   uint64 `json:"seq"`
	Saved int64  `json:"saved_ms"` // Unix milliseconds, as is TS
	// State says why the remaining fields are not set.
	State  string `json:"state,omitzero"`
	User   string `json:"user,omitzero"`
	TS     int64  `json:"ts_ms,omitzero"`
	Thread uint64 `json:"thread,omitzero"`
	// Text has at most 2,000 bytes of readable text, in which the IDs in Mentions stand for names.
	Text     string   `json:"text,omitzero"`
	Mentions []string `json:"mentions,omitempty"`
}

// SavedPage is the result of SavedMessages.
type SavedPage struct {
	Messages []SavedMessage `json:"messages"`
	Cursor   string         `json:"cursor,omitzero"` // "" = this is the end
}

// The operations on the caller's saved messages. Changes need feature level 5, and can be repeated.
var (
	// SaveMessage adds a message that the caller can read.
	SaveMessage = Define[SaveMessageArgs, SaveMessageResult](Spec{Name: "messages.save", Permission: RoomSend})
	// UnsaveMessage removes a message, even one that is gone.
	UnsaveMessage = Define[SaveMessageArgs, SaveMessageResult](Spec{Name: "messages.unsave", Permission: RoomSend})
	// SavedMessages returns one page, the last saved message first.
	SavedMessages = Define[SavedMessagesArgs, SavedPage](Spec{Name: "messages.saved", Permission: RoomRead})
)
