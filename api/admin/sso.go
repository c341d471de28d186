package admin

// SSOSettings configure OpenID Connect login for an app's web chat, or for the console. A claim is
// named by its key, or by a path such as realm_access.roles.
type SSOSettings struct {
	Issuer   string `json:"issuer"`
	ClientID string `json:"client_id"`
	// ClientSecret is empty for a public client. No operation returns it.
	ClientSecret string `json:"client_secret,omitempty"`
	// URLs are the origins at which browsers may sign in, such as https://chat.example.com.
	URLs []string `json:"urls"`
	// Scopes replace the default scopes. openid is always requested.
	Scopes []string `json:"scopes,omitempty"`
	// UserClaim holds the user's ID, or the name in the console; "" = sub.
	UserClaim string `json:"user_claim,omitempty"`

	// NameClaim, HomeClaim, Allow and SiteGraceSeconds are for the chat.
	NameClaim string `json:"name_claim,omitempty"`
	HomeClaim string `json:"home_claim,omitempty"`
	// Allow, if not empty, admits only the users who match one entry.
	Allow []SSOMatch `json:"allow,omitempty"`
	// SiteGraceSeconds is how long a cut-off site relies on the provider's last answer; 0 = 10 days.
	SiteGraceSeconds uint32 `json:"site_grace_seconds,omitzero"`

	// Roles are for the console. The first match applies, and a person without one is refused.
	Roles []SSORole `json:"roles,omitempty"`
}

// SSOMatch matches the users whose claim is a value, or a list that contains it.
type SSOMatch struct {
	Claim string `json:"claim"`
	Value string `json:"value"`
}

// SSORole gives a console role to the matching users. Role and App are as in ConsoleLinkArgs.
type SSORole struct {
	SSOMatch
	Role string `json:"role"`
	App  string `json:"app,omitempty"`
}

// SSOInfo describes the login of an app or of the console.
type SSOInfo struct {
	SSOSettings
	// RedirectURIs must be registered at the provider.
	RedirectURIs []string `json:"redirect_uris"`
}

// SSOArgs are the arguments of SSO and DeleteSSO. The system app stands for the console.
type SSOArgs struct{ App string }

// PutSSOArgs are the arguments of PutSSO.
type PutSSOArgs struct {
	App      string
	Settings SSOSettings `arg:"json"`
}

var (
	// SSO returns the settings of a login.
	SSO = Define[SSOArgs, SSOInfo](Spec{Name: "sso", Permission: OperatorRead})
	// PutSSO reads the issuer's discovery document, and adds or replaces a login.
	PutSSO = Define[PutSSOArgs, SSOInfo](Spec{Name: "sso.put", Permission: OperatorManage, Audit: AuditFirstArg})
	// DeleteSSO removes a login, and so ends its sign-ins.
	DeleteSSO = Define[SSOArgs, struct{}](Spec{Name: "sso.delete", Permission: OperatorManage, Audit: AuditFirstArg})
)
