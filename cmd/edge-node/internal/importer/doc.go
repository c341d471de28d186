// Package importer imports message history from a file of JSON events.
//
// It reads the file twice. [Validate] finds every problem that the file shows, and sends nothing.
// [Sender.Run] then sends the events. Both passes use the same planner, which applies the events
// to a model of each room and numbers them. The sender maps these numbers to the sequence numbers
// that the cluster assigns.
//
// An [Export] of Slack or Mattermost is read into a workspace first. Its passes convert each
// channel to events, and use the same model and sender. A channel's events are the difference between
// the export and what its room holds, so a first, a resumed and a later import are one procedure.
// What an import has stored follows the export, unless users have changed or removed it since.
package importer

import "github.com/starling-im/starling/room"

// The limits of one import. The planner keeps hashes of the IDs of each event, and the users,
// rooms and reactions, but no message text.
const (
	maxEvents = 20_000_000
	maxRooms  = 1_000_000
	// maxRoomBytes limits a room ID before it is validated. A direct conversation has two users in its ID.
	maxRoomBytes = 3 * room.NameBytes
	// maxSpoolBytes limits the temporary copy of an input that can be read only once.
	maxSpoolBytes = 16 << 30
	// maxProblems is the number of invalid lines after which validation stops.
	maxProblems = 20
	// maxWarnings limits the distinct warnings.
	maxWarnings = 50
	// maxFailures limits Result.Failed.
	maxFailures = 100
	// exportWorkers is the number of an export's rooms or names that are sent at a time. A session may have 16 requests.
	exportWorkers = 8
	// maxRoomAttempts limits how often a room is compared again because users wrote to it meanwhile.
	maxRoomAttempts = 10
	// maxFileNameBytes is the length at which an attachment's name is cut.
	maxFileNameBytes = 255
)
