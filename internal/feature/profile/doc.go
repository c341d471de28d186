// Package profile stores users' display names, avatars and custom fields, and finds users.
//
// A profile is a record in the user's inbox, and an uploaded avatar is a second one. They are
// therefore replicated, encrypted, moved, backed up and erased with the inbox. Nodes keep no copy
// and no index of them, so an erased profile is in no later result.
package profile
