// Package consumer runs durable consumers of room events. A consumer runs on the leader of a
// room's group, and delivers the room's events in order and at least once.
//
// The first event that a consumer must receive writes a backlog record (room.Owed) in the same
// batch. The consumer advances the record with occasional checkpoints, and the checkpoint that
// reaches the room's head deletes it. A new leader therefore scans only rooms with a backlog, and
// repeats what was delivered after the last checkpoint.
//
// Table holds the rooms with a backlog: it tracks terms, scans the store, receives wake-ups,
// limits memory and writes checkpoints. Runner adds scheduling and retries to a Table, and calls a
// Handler with a room and a range of events. Most consumers need only a Runner. One that keeps
// several cursors per room, as webhooks do, uses a Table and schedules the rooms itself.
package consumer
