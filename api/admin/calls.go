package admin

// SyncCallArgs are the arguments of SyncCall.
type SyncCallArgs struct {
	// Room is a direct room of the caller. Without it, the result has only Enabled.
	Room    string      `arg:"room"`
	Request CallRequest `arg:"json"`
}

// CallRequest is what a device does in a call.
type CallRequest struct {
	// Action is get, start, answer, end or wait. A wait returns when the status differs from Version,
	// or after two seconds. A device must repeat it for the whole call.
	Action  string `json:"action"`
	Version string `json:"version,omitzero"`
	// Device is a random ID that the client chooses for one call, and keeps when it reconnects.
	Device string `json:"device,omitzero"`
	// Seq is the call's message; 0 = the room's open call.
	Seq   uint64 `json:"seq,omitzero"`
	Video bool   `json:"video,omitzero"`
	// Signal is passed to the other device. It replaces a signal with a lower SignalID.
	Signal   string `json:"signal,omitzero"`
	SignalID uint64 `json:"signal_id,omitzero"`
	// Seen is the last SignalID that the device has received.
	Seen uint64 `json:"seen,omitzero"`
}

// CallInfo is the stored state of a call.
type CallInfo struct {
	Seq uint64 `json:"seq,omitzero"`
	// State is ringing, active, declined, missed or ended.
	State     string `json:"state"`
	Caller    string `json:"caller,omitzero"`
	Video     bool   `json:"video,omitzero"`
	DurationS int64  `json:"duration_s,omitzero"`
}

// CallRelay is a TURN server, in the form of WebRTC's RTCIceServer.
type CallRelay struct {
	Node       string   `json:"node,omitzero"` // "" for an external server
	URLs       []string `json:"urls"`
	Username   string   `json:"username"`
	Credential string   `json:"credential"`
}

// CallStatus is a call as one device sees it.
type CallStatus struct {
	Enabled bool     `json:"enabled"`
	Call    CallInfo `json:"call,omitzero"`
	Version string   `json:"version,omitzero"`
	// Side is caller or callee if the device is in the call. The other fields need it.
	Side string `json:"side,omitzero"`
	// Stored is the device's last SignalID that the leader has. A new leader needs the signal again.
	Stored   uint64 `json:"stored,omitzero"`
	Signal   string `json:"signal,omitzero"`
	SignalID uint64 `json:"signal_id,omitzero"`
	// Relays is empty until the leader has heard from both devices.
	Relays []CallRelay `json:"relays,omitempty"`
}

// SyncCall starts, answers, ends or follows a voice or video call. Repeating a request is safe.
var SyncCall = Define[SyncCallArgs, CallStatus](Spec{Name: "calls.sync", Permission: RoomSend})
