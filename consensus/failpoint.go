package consensus

// A failpoint names a place between two writes at which a test can cut the power.
type failpoint string

const (
	beforeAppend       failpoint = "before entries are appended"
	afterQueue         failpoint = "after a leader has queued entries for its sync"
	afterAppend        failpoint = "after entries are synced"
	afterApply         failpoint = "after entries are applied, before their acks"
	beforeFlush        failpoint = "before a buffer is flushed"
	betweenFlushTables failpoint = "between the two tables of a flush"
	afterFlush         failpoint = "after a buffer is flushed"
	beforeTruncate     failpoint = "before the log is truncated"
	afterTruncate      failpoint = "after the log is truncated"

	beforeEpochWrite failpoint = "before a recovery writes its epoch"
	afterEpochWrite  failpoint = "after a recovery has written its epoch"
	beforeReopen     failpoint = "before a recovered replica starts"
	afterReopen      failpoint = "after a recovered replica has started"
)

// failpoints observes the failpoints that a node reaches. It is nil outside tests.
type failpoints func(failpoint)

func (observe failpoints) reach(p failpoint) {
	if observe != nil {
		observe(p)
	}
}
