package cli

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/starling-im/starling/wire"
)

// bearer holds the unverified claims of a token. They serve only to report problems early.
type bearer struct {
	App     string  `json:"app"`
	User    string  `json:"sub"`
	Role    string  `json:"role"`
	Expires float64 `json:"exp"` // Unix time in seconds; 0 = unknown
}

// ReadToken decodes a token's claims without verifying them. A malformed token has no claims.
func ReadToken(token string) (b bearer) {
	if parts := strings.Split(token, "."); len(parts) == 3 {
		if text, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil {
			_ = json.Unmarshal(text, &b)
		}
	}
	return b
}

// Check returns an error if the token has expired or is for another user or app. An empty user
// or app matches any.
func (b bearer) Check(user, app string, now time.Time) error {
	expires := time.Unix(int64(b.Expires), 0)
	switch {
	case user != "" && b.User != "" && user != b.User:
		return Usagef("--as does not match --token: the token is for user %q, not %q", b.User, user)
	case app != "" && b.App != "" && app != b.App:
		return Usagef("--app does not match --token: the token is for app %q, not %q", b.App, app)
	case b.Expires > 0 && !now.Before(expires):
		return wire.Errorf(wire.CodeTokenExpired, "the token expired at %s", expires.Local().Format(time.DateTime))
	}
	return nil
}
