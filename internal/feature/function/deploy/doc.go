// Package deploy stores the functions of apps and serves the operations that
// deploy and manage them. Package function runs them.
//
// An app's functions, with their versions and secrets, are one document in the app
// store, and each distinct piece of code is a further, compressed value. So they are
// encrypted, are part of backups, and are deleted with the app. Every node keeps the
// document decoded in memory, and reads code from its disk when the sandbox asks.
// Secret values leave this package only through [Service.Functions].
package deploy
