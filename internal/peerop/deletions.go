package peerop

// PurgeProgress reports how far one node has purged deleted apps and former replicas.
// The result has one element.
var PurgeProgress = define[PurgeProgressArgs, []NodePurges]("apps.deletions.here")

// PurgeProgressArgs are the arguments of [PurgeProgress].
type PurgeProgressArgs struct {
	Deletions []uint64 `arg:"json"` // the numbers for which to fill NodePurges.Remains
}

// NodePurges is the result of [PurgeProgress].
type NodePurges struct {
	Node     string          `json:"node"`
	Replicas []ReplicaPurges `json:"replicas"`
	// Remains lists the kinds of data outside replicas, by deletion. It has no entry for a deletion
	// that the node has not applied.
	Remains map[uint64][]string `json:"remains"`
	// Unpurged lists the groups of which the disk still has a former replica. 0 stands for other data that
	// no purge of a group covers. It is nil in the answer of a release that does not purge former replicas.
	Unpurged []uint32 `json:"unpurged"`
	// UnpurgedApps lists the apps whose erasures the node could not apply to its data outside the store.
	UnpurgedApps []string `json:"unpurged_apps,omitempty"`
}

// ReplicaPurges holds the last deletions that a replica has removed from its state and from its disk.
type ReplicaPurges struct {
	Group    uint32 `json:"group"`
	Removed  uint64 `json:"removed"`
	Scrubbed uint64 `json:"scrubbed"`
}
