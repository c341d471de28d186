package peerop

// Login is what an identity provider has last said about a user.
type Login struct {
	// Settings identifies the settings under which the user signed in.
	Settings     string `json:"settings"`
	Subject      string `json:"sub"`
	RefreshToken string `json:"refresh_token,omitempty"`
	User         string `json:"user"`
	Name         string `json:"name,omitempty"`
	Home         string `json:"home,omitempty"`
	// Confirmed is the time of that answer, in Unix ms.
	Confirmed        int64  `json:"confirmed"`
	SiteGraceSeconds uint32 `json:"site_grace_seconds"`
	// OutageGraceSeconds is 0 for the default.
	OutageGraceSeconds uint32 `json:"outage_grace_seconds,omitzero"`
	// Refreshed is set once the refresh token has worked.
	Refreshed bool `json:"refreshed,omitzero"`
	// Bound is set once User is known to belong to Subject.
	Bound bool `json:"bound,omitzero"`
	// Proof, from FinishLogin, authorizes BindLogin. It is empty if that is not needed.
	Proof []byte `json:"proof,omitempty"`
	// Signer, from FinishLogin, is the fingerprint of the key that stored the settings.
	Signer string `json:"signer,omitempty"`
	// Ended means that the user must sign in again.
	Ended bool `json:"ended,omitzero"`
}

// LoginArgs are the arguments of StartLogin and FinishLogin.
type LoginArgs struct {
	App    string
	Origin string // of the page
	Secret string // of the browser's cookie
	Code   string `arg:"optional"`
}

// HasLoginArgs are the arguments of HasLogin.
type HasLoginArgs struct{ App string }

// RefreshLoginArgs are the arguments of RefreshLogin and BindLogin.
type RefreshLoginArgs struct {
	App   string
	Login Login `arg:"json"`
}

var (
	// HasLogin reports whether an app has single sign-on.
	HasLogin = define[HasLoginArgs, bool]("sso.offered.here")
	// StartLogin returns the URL of the provider's login page.
	StartLogin = define[LoginArgs, string]("sso.start.here")
	// FinishLogin redeems an authorization code for a user of the chat.
	FinishLogin = define[LoginArgs, Login]("sso.finish.here")
	// BindLogin binds the user of a new login to its subject.
	BindLogin = define[RefreshLoginArgs, struct{}]("sso.bind.here")
	// RefreshLogin asks the provider about a user. If it does not answer, Login.Confirmed stays the same.
	RefreshLogin = define[RefreshLoginArgs, Login]("sso.refresh.here")
)
