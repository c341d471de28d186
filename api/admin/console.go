package admin

// ConsoleLinkArgs are the arguments of ConsoleLink.
type ConsoleLinkArgs struct {
	// Name identifies the person in the audit log.
	Name string
	// App limits the session to one app; "" = an operator's session.
	App string `arg:"optional"`
	// Role limits what the session may do; "" = ConsoleRoleAdmin.
	Role string `arg:"optional"`
}

// The roles of a console session.
const (
	ConsoleRoleAdmin     = "admin"
	ConsoleRoleModerator = "moderator" // only with an app
	ConsoleRoleReadOnly  = "read-only"
)

// ConsoleLinkInfo is the result of ConsoleLink.
type ConsoleLinkInfo struct {
	// Code signs in once, at any node, while the node that issued it runs.
	Code    string `json:"code"`
	Expires int64  `json:"expires"` // Unix ms
}

// ConsoleRevokeArgs are the arguments of ConsoleRevoke.
type ConsoleRevokeArgs struct{ Name string }

var (
	// ConsoleLink issues a one-time code that signs in to the admin console.
	ConsoleLink = Define[ConsoleLinkArgs, ConsoleLinkInfo](Spec{Name: "console.link", Permission: OperatorManage, Audit: AuditAllArgs})
	// ConsoleRevoke ends all console sessions of a name, and invalidates its unused links.
	ConsoleRevoke = Define[ConsoleRevokeArgs, struct{}](Spec{Name: "console.revoke", Permission: OperatorManage, Audit: AuditAllArgs})
)
