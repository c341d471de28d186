// Package migration moves rooms between groups. It copies a room to its new group, measures
// where a room's users are, recommends a home region, optionally moves rooms there by itself,
// and finalizes changes of the placement.
//
// The leader of a room's group runs the move, because it has all events; package room defines
// the steps. Until the room departs, the move has no lasting effect, and a leader that fails
// forgets it. The departure is in the replicated state, so any later leader completes the move.
//
// The migrator replays the room's history into the next group (room.Part, room.Arrival;
// docs/adr/0012-room-moves-by-replay.md). router.Router.Relocated makes subscribers find the room
// again, and sends wait until it has arrived; one may follow the arrival into the target's log.
//
// The delegator lets a site create its rooms while it is cut off, and moves inboxes and direct
// conversations to their users' homes (docs/adr/0041-homes-and-delegation.md).
//
// After a region has gained groups, package growth has each leader move the rooms that now belong in
// another one. The directory does not record those moves.
//
// Package locality starts the moves of apps whose rooms follow their users. A redirect records those,
// and the directory only the pin of a room that an operator has moved (docs/adr/0060-locality.md).
//
// Each leader moves the rooms with an app's own state to the global groups (docs/adr/0066-no-central-region.md).
//
// After a recovery of the directory, the realigner finds the rooms of lost placements. After that of
// another group, revivedRooms removes the copies of rooms that had left it.
//
// Each node counts its clients' traffic (trafficStats). The advice for operators, the preview of locality
// and moves_per_hour rely on those counts.
package migration
