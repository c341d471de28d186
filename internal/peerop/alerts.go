package peerop

import (
	"github.com/starling-im/starling/room"
)

// HandOverAlerts gives the leader of an inbox group the messages that may alert its users, and
// returns its progress with each. A repeat alerts nobody again. It needs feature level 4.
var HandOverAlerts = define[HandOverAlertsArgs, []AlertProgress]("push.alerts.here")

// DevicesGained tells a node of users who may have got their first device. It needs feature level 6.
var DevicesGained = define[DevicesGainedArgs, struct{}]("push.devices.gained.here")

// DevicesGainedArgs are the arguments of [DevicesGained].
type DevicesGainedArgs struct {
	App     string
	Group   uint32
	Version uint64   // as in AlertProgress
	Users   []string `arg:"json"`
}

// HandOverAlertsArgs are the arguments of [HandOverAlerts].
type HandOverAlertsArgs struct {
	App       string
	Group     uint32
	Handovers []Handover `arg:"json"`
}

// Handover is a notice for some of a room's members.
type Handover struct {
	Notice Notice   `json:"notice"`
	Users  []string `json:"users"`
	// The users' alerts are finished up to the room's event After, or up to their value in Behind.
	After  uint64            `json:"after"`
	Behind map[string]uint64 `json:"behind,omitempty"`
	// Text, if set, is the stored event Notice.Head. It was the room's last when the call was made.
	Text []byte `json:"text,omitzero"`
	// AuthorName is the display name of its author, if that was read.
	AuthorName *string `json:"author_name,omitzero"`
	// Since, in a handover without users, asks for the gains after that AlertProgress.Version.
	Since uint64 `json:"since,omitzero"`
}

// Notice is what a room's recent events mean for notifications. It has no message text.
type Notice struct {
	Room    string `json:"room"`
	Epoch   uint64 `json:"epoch"`
	Head    uint64 `json:"head"`
	Members uint32 `json:"members,omitzero"`
	Level   string `json:"level"`          // the room's default
	Title   string `json:"title,omitzero"` // of a room whose title inboxes do not keep current

	Messages []NoticeMessage `json:"messages,omitempty"`
	Deleted  []NoticeMessage `json:"deleted,omitempty"`
	// Remaining accompanies Deleted. It has the last message of each of the latest authors, newest first.
	Remaining []NoticeMessage `json:"remaining,omitempty"`
}

// NoticeMessage is a message in a [Notice].
type NoticeMessage struct {
	Seq    uint64 `json:"seq"`
	Count  uint64 `json:"count"` // the room's messages up to this one
	User   string `json:"user"`
	Thread uint64 `json:"thread,omitzero"`
	// Everyone is as in room.Detail, in a room that is too large to store that mention in inboxes.
	Everyone room.Role `json:"everyone,omitzero"`
	// OnlyInThread marks a reply that the room does not show. Involved names the users whom it may
	// have made follow the thread.
	OnlyInThread bool     `json:"only_in_thread,omitzero"`
	Involved     []string `json:"involved,omitempty"`
	// Call is the state that Event has given the message, if that is a call.
	Call string `json:"call,omitzero"`
	// Event has sent, completed or deleted the message at TS, in Unix milliseconds.
	Event uint64 `json:"event"`
	TS    int64  `json:"ts"`
}

// AlertProgress is the result for a [Handover]. The users whom it does not name are finished.
type AlertProgress struct {
	Absent []string          `json:"absent,omitempty"` // the group does not have their inboxes
	Behind map[string]uint64 `json:"behind,omitempty"` // as in Handover
	// If Version is not 0, the users who are in neither Absent nor WithDevice have no device, for as
	// long as the group answers with this version.
	Version    uint64   `json:"version,omitzero"`
	WithDevice []string `json:"with_device,omitempty"`
	// If Version is Steps above Handover.Since, the only users who may have got a device between the two
	// are those in Gains.
	Steps uint32       `json:"steps,omitzero"`
	Gains []DeviceGain `json:"gains,omitempty"`
}

// DeviceGain is a user who may have got a first device some time before an answer.
type DeviceGain struct {
	User  string `json:"user"`
	AgeMs int64  `json:"age_ms"`
}
