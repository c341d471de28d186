package room

// StoreUser is the system user that writes to StoreRoom.
const StoreUser = "starling/store"

// StoreRoom holds an app's large settings and its secrets (docs/adr/0026-app-store.md).
// Its content is always encrypted, and only nodes may read it. Code that scans all
// rooms of an app for content must skip it.
var StoreRoom = DirectID(StoreUser, StoreUser)
