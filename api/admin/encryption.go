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
