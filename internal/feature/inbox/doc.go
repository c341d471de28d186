// Package inbox implements the features that are built on a user's inbox, the
// private room that lists the user's conversations.
//
// Fanout delivers room updates to the inboxes of members. Service does the rest:
// it applies a user's hidden messages to history, sends scheduled messages, and
// provides followed threads, last-seen times, read receipts and the device limit.
//
// [Fanout] is a durable consumer. It computes updates with room.Tell and sends them as commands, and
// room.Conversation merges them in any order. Below feature level 4, every message of a small room
// updates every member. From then on only memberships, mentions, threads and deletions do, and package
// conversations derives the rest. docs/adr/0018-derived-conversation-lists.md explains the design.
//
// While an inbox is unreachable, Service.offlineList builds its list from the reachable rooms, and
// its marks become pending sends ([Service.Defers]).
package inbox
