package peerop

// ConsoleUserPrefix and a person's name make the user as whom a console session acts.
const ConsoleUserPrefix = "console:"

// ConsoleSession is who has signed in to the admin console.
type ConsoleSession struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	App  string `json:"app,omitempty"` // "" = an operator
	// Role is as in admin.ConsoleLinkArgs.
	Role string `json:"role,omitempty"`
	// Lacks are the scopes that the key of the link's creator did not have, as a grant.Scope.
	Lacks uint8 `json:"lacks,omitzero"`
	// Signer is the directory.Fingerprint of that key.
	Signer string `json:"signer,omitempty"`
	// OperatorKeys and AppKeys are fingerprints of the keys that existed when the link was created.
	OperatorKeys []uint32 `json:"operator_keys"`
	AppKeys      []uint32 `json:"app_keys,omitempty"`
	// Created is when the link was created and Renewed when the session was last used, in Unix ms.
	Created int64 `json:"created"`
	Renewed int64 `json:"renewed"`
	// AppID is the directory.App.ID of App.
	AppID string `json:"app_id,omitempty"`
	// Login identifies the single sign-on settings that admitted the person; "" = a link did.
	Login string `json:"login,omitempty"`
}

// RedeemConsoleLinkArgs are the arguments of RedeemConsoleLink.
type RedeemConsoleLinkArgs struct{ Secret string }

// RedeemConsoleLink consumes a sign-in code on the node that issued it.
var RedeemConsoleLink = define[RedeemConsoleLinkArgs, ConsoleSession]("console.redeem.here")
