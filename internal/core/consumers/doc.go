// Package consumers connects the durable consumers of package consumer to a node. A Set runs named
// consumers. Each has a cursor of its own in every room, so one that stalls delays no other.
//
// A consumer runs on a group's leader and receives each room's events in order, at least once.
// Below feature level 2 it receives nothing, and those events are not delivered later either.
// Webhooks and inboxes are not in the Set: they use consumer.Table and consumer.Runner directly,
// with two fixed backlog records.
//
// A room that moves takes along the cursors in its leader's memory: see [Set.Pause].
//
// # Adding a consumer
//
// Pass the consumers field of starling.assembly to your component, and call [Set.Add] in its New:
//
//	set.Add(consumers.Consumer{
//		Name:  "bots", // stored in records: never change it
//		Wants: func(_ directory.App, c *room.Command) bool { return c.Kind == room.Message },
//		Handle: func(ctx context.Context, b consumers.Batch) (uint64, error) {
//			return deliver(ctx, b.ID, b.Events) // the seq of the last event that is done
//		},
//	})
//
// A [Batch] is a range of decrypted events and may include unwanted ones. Errors are retried with
// backoff. A handler that runs for long sets its own timeout and concurrency, and reads later
// events through [Tail]. One that reads the room's state, or has to wait, sets Visit in place of
// Handle and returns the time of its next call. A consumer waits while the cluster rehearses a restore,
// unless it sets RunsInRehearsal.
package consumers
