package admin

// Reach is how far a kind of caller may apply an operation. Each value includes the ones before it.
type Reach uint8

// The reaches.
const (
	ReachNone        Reach = iota
	ReachSharedRooms       // the caller's app, and its rooms that are not private
	ReachOwnRooms          // also the caller's direct conversations and inbox
	ReachApp               // everything in the caller's app
	ReachAll               // all apps, and the cluster
)

// Permission says who may call an operation. Package grant enforces it.
type Permission struct {
	// Scope is the scope that the key of the caller's token needs, or "".
	Scope                               string
	Guest, User, Server, Operator, Node Reach
}

// The permissions that operations use.
var (
	RoomRead           = Permission{Scope: "read", User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp}
	RoomReadWithGuests = Permission{Scope: "read", Guest: ReachSharedRooms, User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp}
	RoomSend           = Permission{Scope: "send", User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp}

	ServerActAs  = Permission{Scope: "act_as", Server: ReachApp, Operator: ReachApp}
	ServerManage = Permission{Scope: "manage", Server: ReachApp, Operator: ReachApp}

	AppRead   = Permission{Scope: "read", Server: ReachApp, Operator: ReachAll}
	AppManage = Permission{Scope: "manage", Server: ReachApp, Operator: ReachAll}

	OperatorRead         = Permission{Scope: "read", Operator: ReachAll}
	OperatorManage       = Permission{Scope: "manage", Operator: ReachAll}
	OperatorOrNodeRead   = Permission{Scope: "read", Operator: ReachAll, Node: ReachAll}
	OperatorOrNodeManage = Permission{Scope: "manage", Operator: ReachAll, Node: ReachAll}

	NodeOnly = Permission{Node: ReachAll}
)
