package room

// StoreUser is the system user that writes to StoreRoom.
const StoreUser = "starling/store"

// StoreRoom holds an app's large settings and its secrets (docs/adr/0026-app-store.md).
// Its content is always encrypted, and only nodes may read it. Code that scans all
// rooms of an app for content must skip it.
var StoreRoom = DirectID(StoreUser, StoreUser)

// KnowledgeUser is the system user that writes to KnowledgeRoom.
const KnowledgeUser = "starling/knowledge"

// KnowledgeRoom holds the documents of an app's knowledge bases. It is hidden and
// encrypted like StoreRoom, but obeys the app's residency rules.
var KnowledgeRoom = DirectID(KnowledgeUser, KnowledgeUser)

// RevocationsUser is the system user that writes to RevocationsRoom.
const RevocationsUser = "starling/revocations"

// RevocationsRoom logs an app's revocations, suspensions and sign-outs. It is hidden and encrypted like
// StoreRoom, and needs feature level 5.
var RevocationsRoom = DirectID(RevocationsUser, RevocationsUser)

// NodesOnly reports whether a room is an internal one that only nodes may access: [StoreRoom],
// [KnowledgeRoom], [RevocationsRoom] or a [Companion].
func NodesOnly(room string) bool {
	_, companion := CompanionOf(room)
	return companion || room == StoreRoom || room == KnowledgeRoom || room == RevocationsRoom
}
