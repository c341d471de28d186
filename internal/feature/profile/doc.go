// Package profile stores users' display names, avatars and custom fields, and finds users.
//
// A profile is a record in the user's inbox, and an uploaded avatar is a second one. They are
// therefore replicated, encrypted, moved, backed up and erased with the inbox. Sites keep copies, and
// any node queues changes, for the time when an inbox is unreachable. The index of names exists only
// in the memory of replicas (indexes.go).
//
// Records are written with room.PutRecord and read with router.Router.Records
// (docs/adr/0033-inbox-records.md). [Service] reads the authors of a page with one request per
// group. Watchers learn of a change through presence.
//
// Subpackages:
//   - mention finds the IDs of mentioned users in a text.
package profile
