package admin

// FileStatusInfo is the result of FileStatus. It counts the attachments that messages refer to, once
// for each room.
type FileStatusInfo struct {
	Files int `json:"files"`
	// UnderReplicated files have a reachable copy, but not on every replica of their room.
	UnderReplicated int `json:"under_replicated"`
	// Unreachable files have no reachable copy, but a node or the bucket does not respond.
	Unreachable int `json:"unreachable"`
	// Lost files were stored, and have no intact copy any more.
	Lost int `json:"lost"`
	// Missing files have no copy, and no node remembers one. They may never have been uploaded.
	Missing int `json:"missing"`
	// InBucket files are in the bucket. ToMigrate files are on nodes and will move there, and
	// KeptOnNodes files will not, because of their room's residency rule.
	InBucket    int `json:"in_bucket"`
	ToMigrate   int `json:"to_migrate"`
	KeptOnNodes int `json:"kept_on_nodes"`
	// OnlyOn counts, by node, the files whose only reachable copy is on that node.
	OnlyOn map[string]int `json:"only_on,omitempty"`
	// LackedBy counts, by node, the UnderReplicated files that the node should have and does not.
	LackedBy map[string]int `json:"lacked_by,omitempty"`
	// SoleReplicaOf lists, by node, the groups that have no replica on another node.
	SoleReplicaOf map[string][]uint32 `json:"sole_replica_of,omitempty"`
	// Offline lists the nodes that are not reachable, and BucketUnreachable those that cannot
	// reach the bucket.
	Offline           []string `json:"offline,omitempty"`
	BucketUnreachable []string `json:"bucket_unreachable,omitempty"`
	// Unchecked lists the groups whose files are not, or not all, in the counts.
	Unchecked []uint32 `json:"unchecked,omitempty"`
	// AgeMs is the age of the oldest count, in milliseconds.
	AgeMs int64 `json:"age_ms"`
	// Examples are some of the lost, unreachable and missing files, in that order.
	Examples []FileProblem `json:"examples,omitempty"`
}

// FileProblem identifies a message whose attachment cannot be downloaded.
type FileProblem struct {
	State string `json:"state"` // "lost", "unreachable" or "missing"
	App   string `json:"app"`
	Room  string `json:"room"`
	Seq   uint64 `json:"seq"`
}

// FileStatus counts the copies of all attachments. If that takes more than a few seconds, it returns
// the previous counts.
var FileStatus = Define[NoArgs, FileStatusInfo](Spec{Name: "files.status", Permission: OperatorRead})
