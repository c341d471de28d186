// Package conversations derives users' conversation lists from their inboxes and their rooms.
//
// An inbox stores what belongs to its user: memberships, read positions, settings and mentions. A
// replica of the room adds the rest with room.Summary. [Service.Page] and [Service.Badge] ask for all
// of a user's rooms, in one batch per group. For a page, an inbox in another region arrives with the
// entries of the rooms near it. A page of a long list skips the local rooms that are read (estimate.go)
// or unchanged since the last page (ranking.go).
//
// A live list ([Service.Watch]) is soft state on the user's node. The node watches each room once for
// all its users: in a local replica through its commits, and otherwise through a watch that the read
// leaves at the other node (watchers.go). One feed per pair of nodes reports on these watches (feed.go).
// It sums up ordinary messages, with which the node advances its members' entries by itself (mirror.go).
// After any other change, and across an uplink, it has the entries derived again. Badges use the same
// watches, except across an uplink.
//
// Clients that read an inbox by seq need its events. For them, the same watch writes the changes to
// the inbox while they subscribe, and [Service.CatchUp] before they read.
//
// docs/adr/0018-derived-conversation-lists.md explains the design.
//
// Most of its tests run on clusters, in test/mesh/messaging/lists_*.go.
package conversations
