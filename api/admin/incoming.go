package admin

// WebhookUserPrefix and the ID of an incoming webhook make the user ID of its messages.
const WebhookUserPrefix = "webhook:"

var roomManage = Permission{Scope: "manage", User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp}

// A user needs the role admin in the room for these.
var (
	// IncomingWebhooks returns a room's incoming webhooks, oldest first.
	IncomingWebhooks = Define[IncomingWebhooksArgs, []IncomingWebhook](Spec{Name: "rooms.webhooks", Permission: RoomRead})
	// CreateIncomingWebhook creates a secret URL that posts messages in Slack's format to one room.
	CreateIncomingWebhook = Define[CreateIncomingWebhookArgs, IncomingWebhook](Spec{Name: "rooms.webhooks.create", Permission: roomManage, Audit: AuditFirstArg})
	// DeleteIncomingWebhook revokes such a URL, and reports whether it existed.
	DeleteIncomingWebhook = Define[DeleteIncomingWebhookArgs, bool](Spec{Name: "rooms.webhooks.delete", Permission: roomManage, Audit: AuditFirstArg})
)

// IncomingWebhooksArgs are the arguments of [IncomingWebhooks].
type IncomingWebhooksArgs struct {
	Room string `arg:"room"`
}

// CreateIncomingWebhookArgs are the arguments of [CreateIncomingWebhook].
type CreateIncomingWebhookArgs struct {
	Room string `arg:"room"`
	Name string
	// Avatar is an https URL, or an image as in SetAvatarArgs.
	Avatar string `arg:"optional"`
}

// DeleteIncomingWebhookArgs are the arguments of [DeleteIncomingWebhook].
type DeleteIncomingWebhookArgs struct {
	Room string `arg:"room"`
	ID   string
}

// IncomingWebhook describes an incoming webhook.
type IncomingWebhook struct {
	ID string `json:"id"`
	// User is the author of its messages. Name and Avatar are from that user's profile.
	User    string `json:"user"`
	Name    string `json:"name"`
	Avatar  string `json:"avatar,omitzero"`
	Creator string `json:"creator,omitzero"` // "" = the app's backend
	Created int64  `json:"created_ms"`
	// Path is that of its secret URL on any node. Only CreateIncomingWebhook returns it.
	Path string `json:"path,omitzero"`
}
