package room

import "strings"

// FunctionUser is the system user that writes the state of an app's functions to hidden rooms; see
// [Companion].
const FunctionUser = "starling/f"

// companionPrefix begins the ID of every companion room. It is short, so that the companion of the
// longest direct room still has a valid ID.
var companionPrefix = DirectID(FunctionUser, FunctionUser+"/")

// Companion returns the hidden room that holds the state of an app's functions for a room.
func Companion(room string) string { return companionPrefix + room }

// CompanionOf returns the room that a companion room belongs to. ok is false for any other room.
func CompanionOf(companion string) (room string, ok bool) {
	if room, ok = strings.CutPrefix(companion, companionPrefix); !ok {
		return "", false
	}
	return room, true
}
