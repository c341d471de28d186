package admin

// IssuersArgs are the arguments of Issuers.
type IssuersArgs struct{ App string }

// PutIssuerArgs are the arguments of PutIssuer.
type PutIssuerArgs struct {
	ID        string
	App       string
	Issuer    string   // the iss claim of its tokens
	KeySet    string   // the URL of its JSON Web Key Set
	Audiences []string `arg:"max=16"`
}

// PutIssuerWithClaimArgs are the arguments of PutIssuerWithClaim.
type PutIssuerWithClaimArgs struct {
	ID            string
	App           string
	Issuer        string
	KeySet        string
	AudienceClaim string   // replaces aud, for example client_id
	Audiences     []string `arg:"max=16"`
}

// DeleteIssuerArgs are the arguments of DeleteIssuer.
type DeleteIssuerArgs struct {
	ID     string
	App    string
	Issuer string
}

// IssuerInfo describes an identity provider whose tokens sign in users of an app.
type IssuerInfo struct {
	App       string   `json:"app"`
	Issuer    string   `json:"issuer"`
	KeySet    string   `json:"jwks_uri"`
	Audiences []string `json:"audiences,omitempty"`
	// AudienceClaim is the claim that must contain one of the audiences; "" = aud.
	AudienceClaim string `json:"audience_claim,omitempty"`
	// FetchedMs is when the answering node last fetched the key set, in Unix ms;
	// 0 = never. Failure is the error of the last attempt, if it failed.
	FetchedMs int64  `json:"fetched_ms,omitzero"`
	Failure   string `json:"failure,omitempty"`
}

var (
	// Issuers lists the issuers of an app.
	Issuers = Define[IssuersArgs, []IssuerInfo](Spec{Name: "apps.issuers", Permission: OperatorRead})
	// PutIssuer adds or replaces an issuer and lists the app's issuers.
	PutIssuer = Define[PutIssuerArgs, []IssuerInfo](Spec{Name: "apps.issuers.put", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// PutIssuerWithClaim is PutIssuer for tokens that name their audience in a claim other than aud.
	PutIssuerWithClaim = Define[PutIssuerWithClaimArgs, []IssuerInfo](Spec{Name: "apps.issuers.put-claim", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// DeleteIssuer deletes an issuer and lists the remaining ones.
	DeleteIssuer = Define[DeleteIssuerArgs, []IssuerInfo](Spec{Name: "apps.issuers.delete", Permission: OperatorManage, Audit: AuditLeadingArgs})
)
