// Package push registers users' devices and notifies them of unread messages.
//
// A device is an encrypted record in its user's inbox. A durable consumer of inboxes runs on their
// leaders and decides from the present state of each conversation, so an alert that has been read,
// muted or recalled in the meantime is not sent. Delivery is at least once: a new leader repeats
// what was sent after the last checkpoint, and the repeat replaces the notification on the device.
//
// Requests to providers run outside the consumer, one at a time for each device. Devices and
// origins back off separately, so a failing one delays no other.
//
// An inbox records which unread messages have alerted its user, and the consumer reads that with
// room.AlertChanges (docs/adr/0031-push-from-inbox-state.md).
//
// From feature level 4, ordinary messages write to no inbox. Their rooms hand them over (handover.go),
// and an overlay in the leader's memory joins them with the stored alerts (overlay.go). A visit runs
// for an event of the inbox, for a notice or on a timer, and all three share one state.
//
// The inbox also applies the user's notification levels. Quiet hours need a time zone database,
// which replicas may not share, so they apply at delivery.
//
// Subpackages:
//   - announce hands the messages of rooms to the leaders of their members' inboxes.
//   - setup stores each app's push keys and privacy level.
//   - provider makes the requests to Web Push services, APNs and FCM.
//   - pushtest imitates those services for tests.
package push
