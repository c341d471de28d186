package peerop

import "github.com/starling-im/starling/directory"

// UserOnlineArgs are the arguments of UserOnline.
type UserOnlineArgs struct {
	App  string `arg:"envelope"`
	User string
}

// ConnectedUsersArgs are the arguments of ConnectedUsers.
type ConnectedUsersArgs struct {
	App   string   `arg:"envelope"`
	Users []string `arg:"min=1,max=256"` // at most hook.UsersAsked
}

// SessionRevocation invalidates the tokens that a user was issued before a time.
type SessionRevocation struct {
	directory.Expelled
	ID string `json:"id"` // of the directory change, which applies once however many nodes propose it
	By string `json:"by"`
}

// DisconnectUserArgs are the arguments of DisconnectUser.
type DisconnectUserArgs struct {
	Revocation SessionRevocation `arg:"json"`
}

var (
	// UserOnline returns one number: the user's sessions on the receiving node.
	UserOnline = define[UserOnlineArgs, []int]("users.online.here")
	// ConnectedUsers returns those of the users who have a session on the receiving node.
	ConnectedUsers = define[ConnectedUsersArgs, []string]("users.connected.here")
	// DisconnectUser applies a revocation on the receiving node and returns one
	// number: the sessions that it closed.
	DisconnectUser = define[DisconnectUserArgs, []int]("users.disconnect.here")
)
