package admin

import "github.com/starling-im/starling/directory"

// The operations of package backup for apps, and for groups without a leader.
var (
	// ExportAppHistory returns what was revoked in an app, which need not exist any longer.
	ExportAppHistory = Define[AppHistoryArgs, AppHistory](Spec{Name: "backup.history", Permission: OperatorManage, Audit: AuditFirstArg, Bulk: true})
	// ExportReplica opens a snapshot of a group on its most recent reachable replica.
	ExportReplica = Define[ExportReplicaArgs, ReplicaExport](Spec{Name: "backup.replica", Permission: OperatorManage, Audit: AuditAllArgs})
	// RestoreApp restores an app's keys and settings. From feature level 3 it also pauses the app's
	// bots, functions, scheduled messages and retention until EndRestore.
	RestoreApp = Define[RestoreAppArgs, RestoredApp](Spec{Name: "restore.app", Permission: OperatorManage, Audit: AuditLeadingArgs, Bulk: true})
	// RestoreRevocations adds session revocations to an app, and returns how many were new.
	RestoreRevocations = Define[RestoreRevocationsArgs, int](Spec{Name: "restore.revocations", Permission: OperatorManage, Audit: AuditFirstArg})
	// RestoreRevocationLog adds entries to an app's log of revocations. It needs feature level 5.
	RestoreRevocationLog = Define[RestoreRevocationLogArgs, struct{}](Spec{Name: "restore.revocation-log", Permission: OperatorManage, Audit: AuditFirstArg})
	// RestoreSignIns signs devices in again, and returns how many. It skips those that are known to
	// have been signed out. It needs feature level 5.
	RestoreSignIns = Define[RestoreSignInsArgs, int](Spec{Name: "restore.sign-ins", Permission: OperatorManage, Audit: AuditFirstArg})
	// RestoreHold sets a legal hold that a backup records after the restored time, and reports whether it did.
	// It leaves a room alone whose own history has that hold, because the cluster knows what became of it.
	RestoreHold = Define[RestoreHoldArgs, bool](Spec{
		Name: "restore.hold", Permission: OperatorManage, Audit: AuditLeadingArgs,
	})
	// RestoreValue merges a value of a backup's app store into that of an existing app. A large value
	// takes several calls at the same node.
	RestoreValue = Define[RestoreValueArgs, RestoredValue](Spec{Name: "restore.value", Permission: OperatorManage, Audit: AuditLeadingArgs, Bulk: true})
	// CompareRooms returns RoomAbsent, RoomPresent or a problem for each room of a backup.
	CompareRooms = Define[CompareRoomsArgs, []string](Spec{Name: "restore.compare", Permission: OperatorManage, Audit: AuditFirstArg})
	// EndRestore ends the pause that RestoreApp began, and reports whether there was one.
	EndRestore = Define[EndRestoreArgs, bool](Spec{Name: "restore.end", Permission: OperatorManage, Audit: AuditAllArgs})
	// Rehearsal reports whether the cluster rehearses a restore, and so has no outgoing effects.
	Rehearsal = Define[NoArgs, bool](Spec{Name: "restore.rehearsal", Permission: OperatorRead})
	// BeginRehearsal turns a cluster's outgoing effects off. It refuses a cluster that has rooms, unless
	// that rehearses already. It needs feature level 7.
	BeginRehearsal = Define[BeginRehearsalArgs, struct{}](Spec{
		Name: "restore.begin-rehearsal", Permission: OperatorManage, Audit: AuditAllArgs,
	})
	// EndRehearsal turns them on again, and reports whether they were off.
	EndRehearsal = Define[NoArgs, bool](Spec{
		Name: "restore.end-rehearsal", Permission: OperatorManage, Audit: AuditAllArgs,
	})
)

// BeginRehearsalArgs are the arguments of [BeginRehearsal].
type BeginRehearsalArgs struct {
	Mode string // RestorePlan or RestoreApply
}

// MaxRestoreBatch limits the revocations or rooms in one request.
const MaxRestoreBatch = 16

// AppHistoryArgs are the arguments of [ExportAppHistory].
type AppHistoryArgs struct{ App string }

// AppHistory is the result of [ExportAppHistory].
type AppHistory struct {
	Revocations []directory.Expelled `json:"revocations,omitempty"`
	// DeletedKeys includes the keys that were deleted below feature level 3.
	DeletedKeys []directory.DeletedKey `json:"deleted_keys,omitempty"`
	// NameDeleted reports that the cluster has deleted an app of this name: this one, or an earlier one.
	NameDeleted bool `json:"name_deleted,omitzero"`
	// Complete is false if the node could not read the directory's log, so that deletions below feature
	// level 3 may be missing.
	Complete bool `json:"complete,omitzero"`
	// Homes are the homes of the app's users.
	Homes []directory.UserHome `json:"homes,omitempty"`
	// InboxHomes reports that the app's inboxes may hold further homes.
	InboxHomes bool `json:"inbox_homes,omitzero"`
	// Suspensions include the lifted ones.
	Suspensions []directory.Suspension `json:"suspensions,omitempty"`
	// SignInSalt changes when a site of the app is stolen, which signs all devices out.
	SignInSalt string `json:"sign_in_salt,omitzero"`
	// Pins has the regions of the rooms that operators have moved, by room, if the app has locality.
	Pins map[string]string `json:"pins,omitempty"`
}

// ExportReplicaArgs are the arguments of [ExportReplica].
type ExportReplicaArgs struct {
	Group uint32
	// DryRun opens nothing, and sets only Site, whether or not there is a copy.
	DryRun bool `arg:"flag=dry-run"`
}

// ReplicaExport is the result of [ExportReplica].
type ReplicaExport struct {
	Copy string `json:"copy"` // names the snapshot in wire.Copy
	Node string `json:"node"`
	// LastChange is the time of the replica's newest change in Unix milliseconds, or 0 if it is unknown.
	LastChange int64 `json:"last_change_ms,omitzero"`
	// Site is set if the replica is the filled copy of an offline site's group.
	Site string `json:"site,omitempty"`
}

// RestoreAppArgs are the arguments of [RestoreApp].
type RestoreAppArgs struct {
	Backup string // its name
	Mode   string // RestorePlan or RestoreApply
	// App is the app as it is in the backup.
	App     directory.App     `arg:"json"`
	Options RestoreAppOptions `arg:"json"`
}

// RestoreHoldArgs are the arguments of [RestoreHold].
type RestoreHoldArgs struct {
	App, Room string
	// Seq, MsgID and Value are those of the event that set the hold.
	Seq          uint64
	MsgID, Value string
}

// RestoreValueArgs are the arguments of [RestoreValue].
type RestoreValueArgs struct {
	App, Name string
	Mode      string     // RestorePlan or RestoreApply
	Chunk     ValueChunk `arg:"json"`
}

// ValueChunk is a piece of a stored value, of up to FileChunkBytes.
type ValueChunk struct {
	SHA256 string `json:"sha256"` // of the whole value, in hex
	Size   int    `json:"size"`   // likewise
	Offset int    `json:"offset"`
	Data   []byte `json:"data"`
}

// RestoredValue is the result of [RestoreValue].
type RestoredValue struct {
	// Offset is where the next chunk must start. It is the value's size after the last one.
	Offset int            `json:"offset"`
	Items  []RestoredItem `json:"items,omitempty"`
}

// The values of RestoreAppArgs.Mode. RestorePlan changes nothing.
const (
	RestorePlan  = "plan"
	RestoreApply = "apply"
)

// RestoreAppOptions holds the options of backup.RestoreOptions that concern an app's settings.
type RestoreAppOptions struct {
	Homes         string `json:"homes,omitzero"`
	MergeSettings bool   `json:"merge_settings,omitzero"`
	Anywhere      bool   `json:"anywhere,omitzero"`
	IntoNewApp    bool   `json:"into_new_app,omitzero"`
	// MergesValues says that the caller merges the app's stored values with RestoreValue.
	MergesValues bool `json:"merges_values,omitzero"`
	// Level is the feature level that the backup's rooms need.
	Level directory.Level `json:"level,omitzero"`
}

// RestoredApp says what a restore does with an app's keys and settings.
type RestoredApp struct {
	App    string `json:"app"`
	Action string `json:"action"`
	// Items lists the differences between the backup and the cluster.
	Items []RestoredItem `json:"items,omitempty"`
	// Paused reports that bots, functions and scheduled messages wait for the end of the restore.
	Paused bool `json:"paused,omitzero"`
}

// The values of RestoredApp.Action.
const (
	AppCreated = "created"
	AppAdopted = "adopted" // it was unchanged since setup, and became the backup's app
	AppKept    = "kept"
	AppMerged  = "merged"
	AppSkipped = "skipped" // it was deleted before the backup
)

// RestoredItem is a key, issuer, hook, rule or setting of an app in a backup.
type RestoredItem struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Status string `json:"status"`
	Detail string `json:"detail,omitempty"`
}

// The values of RestoredItem.Status.
const (
	ItemMerged  = "merged"
	ItemMissing = "missing" // not restored, but a merge would add it
	ItemDiffers = "differs" // not restored: the cluster keeps its own
	ItemFailed  = "failed"  // not restored: the cluster cannot take it
	ItemNote    = "note"    // left out or changed on purpose
)

// RestoreRevocationsArgs are the arguments of [RestoreRevocations].
type RestoreRevocationsArgs struct {
	App         string
	Revocations []directory.Expelled `arg:"json"`
}

// RestoreRevocationLogArgs are the arguments of [RestoreRevocationLog].
type RestoreRevocationLogArgs struct {
	App string
	// Entries has the format of a message of room.RevocationsRoom.
	Entries string
}

// RestoreSignInsArgs are the arguments of [RestoreSignIns].
type RestoreSignInsArgs struct {
	App string
	// Salt is the last AppHistory.SignInSalt that a backup knows.
	Salt    string
	Devices []ArchivedSignIn `arg:"json"`
}

// ArchivedSignIn is a record of room.RecordSignIns in a backup.
type ArchivedSignIn struct {
	User  string `json:"user"`
	ID    string `json:"id"`
	Value string `json:"value"`
}

// CompareRoomsArgs are the arguments of [CompareRooms].
type CompareRoomsArgs struct {
	Rooms []ArchivedRoom `arg:"json"`
}

// ArchivedRoom is a room with its encoded room.State.
type ArchivedRoom struct {
	App   string `json:"app"`
	Room  string `json:"room"`
	State []byte `json:"state"`
	// Undelete asks only whether the cluster has the room. It is a problem if the cluster has deleted it.
	Undelete bool `json:"undelete,omitzero"`
}

// The results of [CompareRooms] for a room that a restore would create, or find complete.
const (
	RoomAbsent  = "absent"
	RoomPresent = "present"
)

// EndRestoreArgs are the arguments of [EndRestore].
type EndRestoreArgs struct {
	App string
	// Backup, if set, leaves the pause of another backup's restore in place.
	Backup string `arg:"optional"`
}
