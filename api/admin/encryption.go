package admin

// Reencrypt encrypts the next rooms of a group with the app's current key: events stored in
// plain text or under an older key. The caller repeats it until all rooms are done.
var Reencrypt = Define[ReencryptArgs, ResealedInfo](Spec{Name: "apps.seal", Permission: OperatorManage, Audit: AuditLeadingArgs})

// ReencryptArgs are the arguments of [Reencrypt].
type ReencryptArgs struct {
	App   string
	Group uint32
	After string `arg:"optional"` // ResealedInfo.After of the previous step
}

// ResealedInfo is the result of [Reencrypt].
type ResealedInfo struct {
	// After is the last room that was processed, or "" if the group is done.
	After string `json:"after"`
	// Events counts the events that were re-encrypted.
	Events uint64 `json:"events"`
	// Unread counts the events that could not be decrypted. Why names one missing key.
	Unread int    `json:"unread"`
	Why    string `json:"why,omitempty"`
}

// ReencryptNodes re-encrypts an app's data outside its rooms, such as attachments, on all nodes.
// The caller repeats it while a node is running, and then once with Last.
var ReencryptNodes = Define[ReencryptNodesArgs, []ReencryptedNode](Spec{Name: "apps.seal-nodes", Permission: OperatorManage, Audit: AuditLeadingArgs})

// ReencryptNodesArgs are the arguments of [ReencryptNodes].
type ReencryptNodesArgs struct {
	App string
	// ElapsedMs is the time since the first call. A node whose last run ended earlier starts another.
	ElapsedMs int64 `arg:"optional"`
	// Last also empties the caches of other nodes' data.
	Last bool `arg:"flag=last"`
}

// ReencryptedNode is one node in the result of [ReencryptNodes].
type ReencryptedNode struct {
	Node    string `json:"node"`
	Key     string `json:"key,omitempty"` // the ID of the key with which it encrypts
	Running bool   `json:"running,omitzero"`
	// Problems are the reasons for which the node may still need an older key.
	Problems []string `json:"problems,omitempty"`
}
