package admin

import (
	"strconv"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Permanent removal runs in steps that the caller repeats until all are done:
// a user or an app is removed from the rooms of each group, and then every
// replica scrubs the removed data from its disk.
var (
	// EraseUser erases a user from the next rooms of one group.
	EraseUser = Define[EraseUserArgs, ErasedInfo](Spec{Name: "users.erase", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// EraseFiles deletes the attachments of a user whose messages have been erased.
	EraseFiles = Define[EraseFilesArgs, ErasedFilesInfo](Spec{Name: "users.erase-files", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// RecordErasure records an erasure, so that restoring an older backup does not undo it.
	RecordErasure = Define[RecordErasureArgs, ErasedUser](Spec{Name: "users.erasing", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Erasures returns a page of an app's erasure records.
	Erasures = Define[ErasuresArgs, []ErasedUser](Spec{Name: "users.erased", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// ForgetUser erases a user from all groups in the background. The caller repeats it until it is done.
	ForgetUser = Define[ForgetUserArgs, ForgottenInfo](Spec{Name: "users.forget", Permission: AppManage, Audit: AuditLeadingArgs})
	// DeleteApp deletes an app from the directory, or a batch of its data from one group.
	DeleteApp = Define[DeleteAppArgs, RemovedInfo](Spec{Name: "apps.delete", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Scrub orders all replicas of a group to purge removed data from their disks.
	Scrub = Define[ScrubArgs, RemovedInfo](Spec{Name: "groups.scrub", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// ScrubProgress reports which scrubs each replica has completed.
	ScrubProgress = Define[NoArgs, []ScrubbedInfo](Spec{Name: "groups.scrubbed", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Disks describes the disk of each node that may have data of an app, also if the node is offline.
	Disks = Define[DisksArgs, []DiskInfo](Spec{Name: "groups.disks", Permission: OperatorRead})
)

// EraseUserArgs are the arguments of [EraseUser].
type EraseUserArgs struct {
	App   string
	User  string
	Group uint32
	After string `arg:"optional"` // ErasedInfo.After of the previous step
	// Until, in Unix ms, spares what is newer. It needs feature level 4.
	Until int64 `arg:"optional"`
	// OnlyInbox and OnlyRestored limit the call to the user's inbox, or to rooms from a backup.
	OnlyInbox    bool `arg:"flag=inbox"`
	OnlyRestored bool `arg:"flag=restored"`
	// Cuts is a JSON object with a later Until for each group that served the user while it was cut off.
	// Reused says that the ID got a new user during such a cut. Both need feature level 7.
	Cuts   string `arg:"key=cuts"`
	Reused bool   `arg:"flag=reused"`
}

// ErasedInfo is the result of [EraseUser].
type ErasedInfo struct {
	// After is the last room that was processed, or "" if the group is done.
	After string `json:"after"`
	// Ranges counts the ranges of events in which something was erased.
	Ranges int `json:"ranges"`
	// Rooms counts the rooms from which the user was removed.
	Rooms int `json:"rooms"`
	// Held lists the rooms under hold, in which nothing may be erased.
	Held []string `json:"held,omitempty"`
	// Leaving lists deleted rooms that still have content of the user, which can happen below feature
	// level 3. Their data is removed once all consumers have seen the deletion.
	Leaving []string `json:"leaving,omitempty"`
	// Shown lists the rooms whose title or picture the user set and some inbox still shows.
	Shown []string `json:"shown,omitempty"`
	// Moving lists some rooms that have content of the user, and are being moved or restored.
	Moving []string `json:"moving,omitempty"`
	// Untitled lists the rooms that have lost their title, because the user had set it.
	Untitled []string `json:"untitled,omitempty"`
	// Owners says who has taken over the user's rooms.
	Owners RoomOwners `json:"owners,omitzero"`
}

// EraseFilesArgs are the arguments of [EraseFiles].
type EraseFilesArgs struct {
	App  string
	User string
}

// ErasedFilesInfo is the result of [EraseFiles].
type ErasedFilesInfo struct {
	// More reports that the caller must repeat the operation.
	More bool `json:"more"`
}

// RecordErasureArgs are the arguments of [RecordErasure].
type RecordErasureArgs struct {
	ID   string
	App  string
	User string
	// Until, in Unix ms, names an earlier erasure, which the cluster then applies to restored data.
	// Below feature level 4, such a call does nothing.
	Until int64 `arg:"optional"`
	// Finished records instead that the erasure at Until has reached all groups.
	Finished bool `arg:"flag=finished"`
}

// ErasuresArgs are the arguments of [Erasures].
type ErasuresArgs struct {
	App   string
	After uint64 `arg:"optional,bits=53"` // ErasedUser.Seq of the last record of the previous page
}

// ErasedUser is the record of an erased user or a deleted room.
type ErasedUser struct {
	Seq  uint64 `json:"seq"` // of the record; the next page starts after it
	User string `json:"user,omitempty"`
	Room string `json:"room,omitempty"`
	TS   int64  `json:"ts"` // everything up to this time is erased, Unix ms
	// Continues, in the result of [RecordErasure], means that the cluster finishes the erasure if the caller does not.
	Continues bool `json:"continues,omitzero"`
}

// Note adds the record to the erasures that a restore applies.
func (u ErasedUser) Note(in room.Erased) {
	if u.Room != "" {
		in.NoteRoom(u.Room, u.TS)
	} else {
		in[u.User] = max(in[u.User], u.TS)
	}
}

// ForgetUserArgs are the arguments of [ForgetUser].
type ForgetUserArgs struct {
	App  string `arg:"app"`
	User string
}

// ForgottenInfo is the result of [ForgetUser].
type ForgottenInfo struct {
	// Done is false while the erasure is running; the other fields are empty until then.
	Done bool `json:"done"`
	// Held lists the rooms under hold, in which nothing was erased.
	Held []string `json:"held,omitempty"`
	// Leaving is as in [ErasedInfo].
	Leaving []string `json:"leaving,omitempty"`
	// Continues means that some data remains, which the cluster erases without another call.
	Continues bool `json:"continues,omitzero"`
}

// DeleteAppArgs are the arguments of [DeleteApp]: ID APP [even-held | GROUP].
type DeleteAppArgs struct {
	ID  string
	App string
	// EvenHeld deletes the app although some of its rooms are under hold. It is ignored if Group is set.
	EvenHeld bool
	// Group, if set, is the group from which to remove a batch of the already deleted app's data.
	Group *uint32
}

const evenHeldArg = "even-held"

// MarshalArgs returns the arguments in their wire form.
func (a DeleteAppArgs) MarshalArgs() []string {
	switch {
	case a.Group != nil:
		return []string{a.ID, a.App, strconv.FormatUint(uint64(*a.Group), 10)}
	case a.EvenHeld:
		return []string{a.ID, a.App, evenHeldArg}
	}
	return []string{a.ID, a.App}
}

// UnmarshalArgs parses the wire form.
func (a *DeleteAppArgs) UnmarshalArgs(args []string) error {
	if len(args) < 2 || len(args) > 3 {
		return wire.Errorf(wire.CodeBadRequest, "got %d arguments, want 2 to 3", len(args))
	}
	*a = DeleteAppArgs{ID: args[0], App: args[1]}
	switch {
	case len(args) == 2:
	case args[2] == evenHeldArg:
		a.EvenHeld = true
	default:
		n, err := strconv.ParseUint(args[2], 10, 32)
		if err != nil {
			return wire.Errorf(wire.CodeBadRequest, "invalid argument %q: must be a group number or %s", args[2], evenHeldArg)
		}
		group := uint32(n)
		a.Group = &group
	}
	return nil
}

// ScrubArgs are the arguments of [Scrub].
type ScrubArgs struct {
	Group uint32
}

// RemovedInfo is the result of [DeleteApp] and [Scrub].
type RemovedInfo struct {
	Group uint32 `json:"group"`
	// More reports that the group has more data of the app.
	More bool `json:"more"`
	// Scrub is the number of the scrub that all replicas must complete.
	Scrub uint64 `json:"scrub"`
}

// ScrubbedInfo is one replica in the result of [ScrubProgress]. Nodes that do not respond are omitted.
type ScrubbedInfo struct {
	Group uint32 `json:"group"`
	Node  string `json:"node"`
	// Done is the last scrub that the replica completed, Wanted the last that it knows of.
	Done   uint64 `json:"done"`
	Wanted uint64 `json:"wanted"`
}

// DisksArgs are the arguments of [Disks].
type DisksArgs struct {
	App string
}

// DiskInfo is one node in the result of [Disks].
type DiskInfo struct {
	Node string `json:"node"`
	// State is one of the Disk constants, or "" if the lists are complete.
	State string `json:"state,omitempty"`
	// Held lists the node's replicas, including those that their groups have removed.
	Held []uint32 `json:"held,omitempty"`
	// Unpurged lists the groups of which the disk still has a former replica. 0 stands for other data.
	Unpurged []uint32 `json:"unpurged,omitempty"`
}

// Values of DiskInfo.State.
const (
	DiskOffline  = "offline"  // the node does not respond
	DiskOutdated = "outdated" // its release does not purge former replicas
	DiskRevoked  = "revoked"  // it is no longer part of the cluster, and purges nothing
)
