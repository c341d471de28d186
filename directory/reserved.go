package directory

import "strings"

// maxReservedRooms limits the patterns in Settings.ReservedRooms.
const maxReservedRooms = 16

// Reserves reports whether only the app's backend may create and delete the room. Callers exempt
// inboxes, and use ReservesDirect for direct rooms.
func (a App) Reserves(room string) bool { return a.reserves(room, "") }

// DirectPrefix starts the IDs of direct conversations, and the only patterns that reserve them.
const DirectPrefix = "dm/"

// ReservesDirect reports whether only the app's backend may start a direct conversation.
func (a App) ReservesDirect(room string) bool { return a.reserves(room, DirectPrefix) }

// reserves matches a room against the patterns that begin with start.
func (a App) reserves(room, start string) bool {
	if a.ReservedRooms == "" {
		return false
	}
	for pattern := range strings.SplitSeq(a.ReservedRooms, ",") {
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		if strings.HasPrefix(pattern, start) && (room == pattern || wildcard && strings.HasPrefix(room, prefix)) {
			return true
		}
	}
	return false
}

// checkReservedRooms refuses patterns that would not match what they seem to.
func checkReservedRooms(a App) *Refusal {
	if a.ReservedRooms == "" {
		return nil
	}
	patterns := strings.Split(a.ReservedRooms, ",")
	if len(patterns) > maxReservedRooms {
		return refuse(CodeTooMany, "app %q has %d reserved room patterns, the limit is %d", a.Name, len(patterns), maxReservedRooms)
	}
	for _, p := range patterns {
		if r := checkName("reserved room pattern", p, nameBytes); r != nil {
			return r
		}
		if p != strings.Trim(p, " ") || strings.Contains(strings.TrimSuffix(p, "*"), "*") {
			return refuse(CodeBadRequest, "invalid reserved room pattern %q: use a room ID or a prefix followed by *, such as order-*, without surrounding spaces", p)
		}
	}
	return nil
}
