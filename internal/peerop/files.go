package peerop

import "encoding/json"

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
}

// LocateFile returns one location if the receiving node stores the attachment.
var LocateFile = define[LocateFileArgs, []FileLocation]("files.here")
