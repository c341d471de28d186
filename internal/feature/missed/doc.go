// Package missed mails users about the mentions and direct messages that they have not read.
//
// One consumer does two jobs:
//
//  1. On a room's leader it gathers such messages for a fifteenth of the app's delay, and hands references
//     to the leaders of the recipients' inboxes (room.go). Those store the references that are still unread
//     in one record, if the user has an address (handover.go, queue.go).
//  2. On an inbox's leader it waits until a reference is due, asks the rooms for the current texts, and sends
//     one mail about everything that is left (inbox.go, read.go, compose.go).
//
// Each job holds its cursor until the next has the work, so a new leader or a move loses nothing. A mail can
// be repeated, and then has the same Message-ID if it is about the same messages. No text is stored.
//
// Package notify decides which messages count, and package push has the user's preferences. Its delivery is
// not used: that keeps alerts in memory for seconds, and gives up after an hour.
//
// The tests run on clusters, in test/mesh/push/missed_*_test.go.
package missed
