// Package tenant manages apps: their settings, signing keys and token issuers. It
// also gives the client listener the lookups that authenticate a client, and has it
// recheck an app's sessions when their results change (docs/adr/0036-recheck-authority.md).
package tenant
