package admin

// The values of EmailSettings.Security.
const (
	EmailSTARTTLS  = "starttls"
	EmailTLS       = "tls"
	EmailPlainText = "none"
)

// EmailSettings describe the SMTP relay through which an app sends email.
type EmailSettings struct {
	// Relay is HOST or HOST:PORT. The default port is 465 for EmailTLS, 25 for EmailPlainText, and otherwise 587.
	Relay string `json:"relay"`
	// Security defaults to EmailTLS on port 465, and otherwise to EmailSTARTTLS.
	Security string `json:"security,omitempty"`
	// CA, in PEM, replaces the system's certificate authorities. Operations return "custom" in its place.
	CA string `json:"ca,omitempty"`
	// User is empty if the relay needs no login.
	User string `json:"user,omitempty"`
	// Password is the client secret if there is a TokenURL. No operation returns it.
	Password string `json:"password,omitempty"`

	// TokenURL selects XOAUTH2, with access tokens from that endpoint.
	TokenURL string `json:"token_url,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	Scope    string `json:"scope,omitempty"`
	// RefreshToken replaces the client credentials grant. No operation returns it.
	RefreshToken string `json:"refresh_token,omitempty"`

	// From is the sender: an address, or "Name <address>".
	From string `json:"from"`
	// URL is the origin of the links in mails, such as https://chat.example.com.
	URL string `json:"url"`
	// DelaySeconds is how long a message stays unread before it is mailed; 0 = 15 minutes.
	DelaySeconds uint32 `json:"delay_seconds,omitzero"`
}

// EmailRelay describes a stored relay.
type EmailRelay struct {
	EmailSettings
	// Site is empty for the relay of ordinary nodes, which sites without their own use too.
	Site string `json:"site,omitempty"`
	// Revoked means that it is not used, because an operator key has leaked or a site was stolen.
	Revoked bool `json:"revoked,omitzero"`
}

// EmailArgs are the arguments of Email.
type EmailArgs struct{ App string }

// PutEmailArgs are the arguments of PutEmail.
type PutEmailArgs struct {
	App      string
	Settings EmailSettings `arg:"json"`
	// To receives the test mail.
	To   string
	Site string `arg:"optional"`
}

// TestEmailArgs are the arguments of TestEmail.
type TestEmailArgs struct {
	App, To string
	Site    string `arg:"optional"`
}

// DeleteEmailArgs are the arguments of DeleteEmail.
type DeleteEmailArgs struct {
	App  string
	Site string `arg:"optional"`
}

// Only operators choose a relay, because it sees the secrets with which users sign in.
var (
	// Email lists the relays of an app.
	Email = Define[EmailArgs, []EmailRelay](Spec{Name: "email", Permission: OperatorRead})
	// PutEmail sends a test mail through a relay, and stores the relay if it accepts that. It needs feature level 7.
	PutEmail = Define[PutEmailArgs, EmailRelay](Spec{Name: "email.put", Permission: OperatorManage, Audit: AuditFirstArg})
	// TestEmail sends a test mail.
	TestEmail = Define[TestEmailArgs, struct{}](Spec{Name: "email.test", Permission: OperatorManage, Audit: AuditFirstArg})
	// DeleteEmail removes a relay. The users keep their addresses.
	DeleteEmail = Define[DeleteEmailArgs, struct{}](Spec{
		Name: "email.delete", Permission: OperatorManage, Audit: AuditLeadingArgs,
	})
)
