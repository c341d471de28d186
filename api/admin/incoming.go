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

// AppWebhooks returns a page of the incoming webhooks of all rooms of an app, by ID and without their names.
var AppWebhooks = Define[AppWebhooksArgs, []IncomingWebhook](Spec{Name: "apps.webhooks", Permission: OperatorRead})

// AppWebhooksArgs are the arguments of [AppWebhooks].
type AppWebhooksArgs struct {
	App   string `arg:"app"`
	After string `arg:"optional"` // the last ID of the previous page; an empty page ends the list
}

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
	// Replace is the ID of a webhook that the caller takes over. It gets a new ID and URL, and keeps its
	// user, name and avatar, so Name and Avatar are ignored. This needs feature level 6.
	Replace string `arg:"optional"`
	// Format is WebhookSlack or WebhookMattermost. The default is the replaced webhook's, or else Slack's.
	Format string `arg:"optional"`
}

// The formats of an incoming webhook's payloads.
const (
	WebhookSlack = "slack"
	// WebhookMattermost reads texts as Markdown, and links every typed mention. It needs feature level 7.
	WebhookMattermost = "mattermost"
)

// DeleteIncomingWebhookArgs are the arguments of [DeleteIncomingWebhook].
type DeleteIncomingWebhookArgs struct {
	Room string `arg:"room"`
	ID   string
}

// IncomingWebhook describes an incoming webhook.
type IncomingWebhook struct {
	ID   string `json:"id"`
	Room string `json:"room,omitzero"` // only from AppWebhooks
	// User is the author of its messages. Name and Avatar are from that user's profile.
	User    string `json:"user"`
	Name    string `json:"name"`
	Avatar  string `json:"avatar,omitzero"`
	Creator string `json:"creator,omitzero"` // "" = the app's backend
	Created int64  `json:"created_ms"`
	// Stopped says why its URL does not work. It is one of the Webhook constants, or "".
	Stopped string `json:"stopped,omitzero"`
	// Path is that of its secret URL on any node. Only CreateIncomingWebhook returns it.
	Path string `json:"path,omitzero"`
	// Format is WebhookMattermost, or "" for Slack's format.
	Format string `json:"format,omitzero"`
}

// The values of IncomingWebhook.Stopped.
const (
	WebhookCreatorRevoked  = "creator_revoked"   // its creator was disconnected, suspended or erased
	WebhookCreatorNotAdmin = "creator_not_admin" // it works again if its creator regains that role
	WebhookExposed         = "exposed"           // a key has leaked, or a site was stolen
)
