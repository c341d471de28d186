package peerop

import (
	"encoding/json"

	"github.com/starling-im/starling/api/admin"
)

// LocateFileArgs are the arguments of LocateFile.
type LocateFileArgs struct {
	App    string `arg:"envelope"`
	Room   string
	FileID string
}

// FileLocation says that a node stores an attachment.
type FileLocation struct {
	Node string `json:"node"` // "" = the shared bucket
	// Record is the room's files.Record. It is absent if only other rooms of the
	// app have the file.
	Record json.RawMessage `json:"record,omitempty"`
	// Damaged is set instead of Record if the room's copy is damaged, and Unknown if the node
	// cannot read it now.
	Damaged bool `json:"damaged,omitzero"`
	Unknown bool `json:"unknown,omitzero"`
}

// LocateFile returns one location if the receiving node stores the attachment.
var LocateFile = define[LocateFileArgs, []FileLocation]("files.here")

// FileRoom is a room that has an attachment.
type FileRoom struct {
	Node string `json:"node"` // "" = the shared bucket
	Room string `json:"room"`
	// More, in one of a store's rooms, means that it has not listed all of them.
	More bool `json:"more,omitzero"`
}

// FileRooms returns the rooms that have an attachment in the receiving node's store.
// It ignores LocateFileArgs.Room.
var FileRooms = define[LocateFileArgs, []FileRoom]("files.rooms.here")

// LinkFileArgs are the arguments of LinkFile.
type LinkFileArgs struct {
	App      string `arg:"envelope"`
	Room     string
	FileID   string
	Source   string // a room that has the attachment
	User     string
	Name     string
	Type     string
	After    uint64 // the head of Room before the message
	Replaces string // the backend whose upload passes to User
}

// LinkFile gives a room an attachment that the receiving node stores for a source
// room. The calling node has checked the user's access to both rooms.
var LinkFile = define[LinkFileArgs, bool]("files.link.here")

// EraseFiles deletes an erased user's attachments from the receiving node's store.
var EraseFiles = define[admin.EraseFilesArgs, admin.ErasedFilesInfo]("users.erase-files.here")
