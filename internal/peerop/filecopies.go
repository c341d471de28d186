package peerop

import "github.com/starling-im/starling/api/admin"

// FileHealth is a node's count of the attachments in the groups that it leads; see
// admin.FileStatusInfo.
type FileHealth struct {
	UnderReplicated   int  `json:"under_replicated,omitzero"`
	Unreachable       int  `json:"unreachable,omitzero"`
	Lost              int  `json:"lost,omitzero"`
	Missing           int  `json:"missing,omitzero"`
	BucketUnreachable bool `json:"bucket_unreachable,omitzero"`
	// BelowLevel is set if the cluster's feature level does not allow copying files.
	BelowLevel bool `json:"below_level,omitzero"`
	// BucketFailures lists the operations that failed in the latest probe of the bucket.
	BucketFailures []string `json:"bucket_failures,omitempty"`
}

// FileAudit is the result of AuditFiles.
type FileAudit struct {
	Groups []uint32             `json:"groups"` // those that were checked completely
	Status admin.FileStatusInfo `json:"status"`
}

// FileReference is the result of FindFileReference.
type FileReference struct {
	// Known is false if the node has not yet read all messages of the group.
	Known bool `json:"known"`
	// Seq is a message with the file as an attachment, or 0.
	Seq uint64 `json:"seq,omitzero"`
	// Stored is set if the file is known to have had a copy.
	Stored bool `json:"stored,omitzero"`
	// Latest lists the newest messages that have had the file as an attachment.
	Latest []uint64 `json:"latest,omitempty"`
	// Mentions is absent if the node cannot give all of them.
	Mentions *FileMentions `json:"mentions,omitempty"`
}

// FileMentions lists the events of a room, up to Head, that may refer to a file.
type FileMentions struct {
	Epoch uint64 `json:"epoch"`
	Head  uint64 `json:"head"`
	// Seqs includes deleted events, except for those up to Forgotten.
	Seqs      []uint64 `json:"seqs,omitempty"`
	Forgotten uint64   `json:"forgotten,omitzero"`
}

var (
	// AuditFiles counts the copies of the attachments in the groups that the receiving node leads.
	AuditFiles = define[admin.NoArgs, FileAudit]("files.audit.here")
	// FindFileReference asks the leader of a room whether a message refers to a file.
	FindFileReference = define[LocateFileArgs, FileReference]("files.reference.here")
)
