// Package webhook connects the hooks of apps to a node: webhooks, which receive
// events after they commit, and pre-send hooks and filters, which can change or
// reject a message before it is proposed.
//
// The leader of a room's group delivers its webhooks, because it has all events.
// Each webhook's offset is replicated with the room (see room.Owed), so the next
// leader resumes there. Package hook implements delivery and the HTTP calls.
//
// [Service.PreSend] applies an app's filters, then its beforeSend functions, and then its pre-send
// hooks (hook.Asker). It marks a command that a webhook wants, so that the group records a backlog
// for hook.Courier (docs/adr/0017-webhook-backlog.md).
//
// Package filter compiles and applies the filters.
package webhook
