package peerop

// HandOverMissed gives the leader of an inbox group the messages that its users are to get a mail about,
// unless they read them. A repeat changes nothing. It needs feature level 7.
var HandOverMissed = define[HandOverMissedArgs, MissedAccepted]("email.missed.here")

// HandOverMissedArgs are the arguments of [HandOverMissed].
type HandOverMissedArgs struct {
	App      string
	Group    uint32
	Room     string
	Messages map[string][]MissedMessage `arg:"json"` // by recipient, oldest first
}

// MissedMessage refers to a mention or a direct message, and has no text. Inboxes store its JSON.
type MissedMessage struct {
	Seq    uint64 `json:"seq"`
	Thread uint64 `json:"thread,omitzero"`
	User   string `json:"user"`          // the author
	Call   bool   `json:"call,omitzero"` // it is a missed call
	// Event has sent or completed the message at TS, in Unix milliseconds.
	Event uint64 `json:"event"`
	TS    int64  `json:"ts"`
}

// MissedAccepted is the result of [HandOverMissed]. The users whom it does not name are finished.
type MissedAccepted struct {
	Absent []string `json:"absent,omitempty"` // the group does not have their inboxes
}
