// Package inbox implements the features that are built on a user's inbox, the
// private room that lists the user's conversations.
//
// Fanout delivers room updates to the inboxes of members. Service does the rest:
// it applies a user's hidden messages to history, sends scheduled messages, and
// provides last-seen times, read receipts and the device limit.
package inbox
