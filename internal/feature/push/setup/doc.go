// Package setup stores each app's push keys and privacy level, and serves the
// operations that manage them. Package push sends the notifications.
//
// An app's settings are one value in the app store, so they are encrypted, are part of
// backups, and are deleted with the app. Every node keeps them decoded in memory.
// Private keys leave this package only through [Service.Settings].
package setup
