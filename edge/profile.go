package edge

import (
	"encoding/json"
	"time"

	"github.com/starling-im/starling/wire"
)

// ProfileClaims are the name and picture claims of a verified token. At least one is not empty.
type ProfileClaims struct {
	Name, Picture string
	// Issued is the token's iat or, without one, the earliest time at which it can have been issued.
	Issued time.Time
}

// profileClaims are the standard claims of OpenID Connect that describe a user, and the user's
// home. They grant nothing, and resume tokens do not repeat them.
type profileClaims struct {
	Name    optionalText `json:"name,omitempty"`
	Picture optionalText `json:"picture,omitempty"`
	Home    optionalText `json:"home,omitempty"`
}

// optionalText is a claim that is ignored unless it is a string.
type optionalText string

// UnmarshalJSON implements json.Unmarshaler.
func (t *optionalText) UnmarshalJSON(text []byte) error {
	_ = json.Unmarshal(text, (*string)(t)) // an app may use the claim for something else
	return nil
}

// reportProfile passes the claims of a caller's token to Config.OnProfileClaims and Config.OnHomeClaim.
func (d *Door) reportProfile(c *caller) {
	p := ProfileClaims{Name: c.claims.Name, Picture: c.claims.Picture}
	// An iat in the future, such as one in milliseconds, would outrank all later tokens.
	if iat := c.claims.issued; iat != nil && !iat.After(d.cfg.Now().Add(d.clockSkew())) {
		p.Issued = iat.Time
	} else {
		p.Issued = c.claims.Expires.Add(-d.cfg.TokenLife - wire.ClockSkew)
	}
	if p.Name+p.Picture != "" && d.cfg.OnProfileClaims != nil {
		d.cfg.OnProfileClaims(c.Identity, p)
	}
	if ignored := c.claims.issuer != "" && c.app.IgnoreIssuerHomes; c.claims.Home != "" && !ignored && d.cfg.OnHomeClaim != nil {
		d.cfg.OnHomeClaim(c.Identity, c.claims.Home, p.Issued)
	}
}
