package peerop

import "github.com/starling-im/starling/api/admin"

// SyncCallArgs are the arguments of SyncCall.
type SyncCallArgs struct {
	App     string `arg:"envelope"`
	Room    string
	User    string
	Request admin.CallRequest `arg:"json"`
	// Relay is that of the user's node, with credentials for each of room.Parties.
	Relay []admin.CallRelay `arg:"json"`
}

// SyncCall is admin.SyncCall on the leader of the room.
var SyncCall = define[SyncCallArgs, admin.CallStatus]("calls.sync.here")
