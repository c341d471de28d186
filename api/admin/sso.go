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
	// Prompt replaces the parameter prompt of login requests. "none" omits it.
	Prompt string `json:"prompt,omitempty"`
	// UserClaim holds the user's ID, or the name in the console; "" = sub.
	UserClaim string `json:"user_claim,omitempty"`

	// NameClaim, HomeClaim, Allow, Everyone and the grace periods are for the chat.
	NameClaim string `json:"name_claim,omitempty"`
	HomeClaim string `json:"home_claim,omitempty"`
	// Allow admits the accounts that match one entry. Everyone admits all accounts, and needs feature level 8.
	// A new login needs one of the two. An older one with neither admits only the app's existing users.
	Allow    []SSOMatch `json:"allow,omitempty"`
	Everyone bool       `json:"everyone,omitzero"`
	// SiteGraceSeconds is how long a cut-off site relies on the provider's last answer; 0 = 10 days.
	SiteGraceSeconds uint32 `json:"site_grace_seconds,omitzero"`
	// OutageGraceSeconds is the same for a provider that does not answer; 0 = DefaultSSOOutageGrace.
	OutageGraceSeconds uint32 `json:"outage_grace_seconds,omitzero"`

	// Roles are for the console. The first match applies, and a person without one is refused.
	Roles []SSORole `json:"roles,omitempty"`
}

// DefaultSSOOutageGrace is the default of SSOSettings.OutageGraceSeconds.
const DefaultSSOOutageGrace = 4 * 60 * 60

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
	// Warnings, from PutSSO, name what may keep people from signing in or staying signed in.
	Warnings []string `json:"warnings,omitempty"`
}

// SSOArgs are the arguments of SSO and DeleteSSO. The system app stands for the console.
type SSOArgs struct{ App string }

// PutSSOArgs are the arguments of PutSSO.
type PutSSOArgs struct {
	App      string
	Settings SSOSettings `arg:"json"`
}

// BindAccountArgs are the arguments of BindAccount.
type BindAccountArgs struct {
	App, User string
	// Subject is the claim sub of the user's new account. Without it, the next account that signs in
	// with the user's ID gets the user.
	Subject string `arg:"optional"`
}

var (
	// TrySSO returns the address of a trial login, which shows its claims and signs nobody in.
	TrySSO = Define[SSOArgs, string](Spec{Name: "sso.try", Permission: OperatorRead})
	// BindAccount transfers or releases the binding of a user to an account at the app's provider. It
	// needs feature level 5.
	BindAccount = Define[BindAccountArgs, struct{}](Spec{Name: "sso.bind", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// ReleaseAccounts releases all bindings of an app, and ends its single sign-ons. It needs feature level 5.
	ReleaseAccounts = Define[SSOArgs, struct{}](Spec{Name: "sso.release", Permission: OperatorManage, Audit: AuditFirstArg})
	// SSO returns the settings of a login.
	SSO = Define[SSOArgs, SSOInfo](Spec{Name: "sso", Permission: OperatorRead})
	// PutSSO reads the issuer's discovery document, and adds or replaces a login.
	PutSSO = Define[PutSSOArgs, SSOInfo](Spec{Name: "sso.put", Permission: OperatorManage, Audit: AuditFirstArg})
	// DeleteSSO removes a login, and so ends its sign-ins.
	DeleteSSO = Define[SSOArgs, struct{}](Spec{Name: "sso.delete", Permission: OperatorManage, Audit: AuditFirstArg})
)
