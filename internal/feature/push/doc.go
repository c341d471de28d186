// Package push registers users' devices and notifies them of unread messages.
//
// A device is an encrypted record in its user's inbox. The leader of the inbox keeps one topic for
// each conversation and thread in memory: what the devices should show, and what they may be showing.
// Two sources update topics: the events of the inbox (inbox.go), and from feature level 4 the notices
// that rooms hand over (handover.go, notices.go). Package notify decides which messages alert.
//
// A topic whose notification differs has a change (change.go) until all devices have it. A visit
// (visit.go) starts the deliveries that are due, and holds the cursors of the inbox and of the rooms
// before unfinished changes. So delivery is at least once: a new leader repeats what was sent after
// the last checkpoint, and the repeat replaces the notification on the device. An inbox that moves
// takes its progress along (move.go).
//
// Only repeats within a topic wait, and a device has a generous limit (pace.go).
//
// Requests to providers run outside visits, one at a time for each device, and each follows a final
// check of its topic. Devices and origins back off separately, so a failing one delays no other.
//
// A leader does not always know what a device shows. So it may clear a notification that the device never
// had, and deleting the newest message can make the previous one sound again. After a leader change, that
// one may not be shown if it is a call, a reply, a mention of everyone or far back. A notification waits
// up to a minute for a room that does not answer, and then goes without text; calls and deletions do not wait.
//
// docs/adr/0031-push-from-inbox-state.md has the reasons.
//
// Subpackages:
//   - announce hands the messages of rooms to the leaders of their members' inboxes.
//   - setup stores each app's push keys and privacy level.
//   - provider makes the requests to Web Push services, APNs and FCM.
//   - pushtest imitates those services for tests.
package push
