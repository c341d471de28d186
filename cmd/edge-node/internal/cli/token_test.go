package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/edge"
)

func TestGivenToken(t *testing.T) {
	now := time.Now()
	token, err := edge.Mint(edge.Key{ID: "k", App: "demo", Secret: make([]byte, 32)}, edge.Claims{User: "alice", Expires: now.Add(time.Minute)})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		token, user, app string
		at               time.Time
		says             string
	}{
		{token, "", "", now, ""},
		{token, "alice", "demo", now, ""},
		{token, "bob", "", now, "--as does not match --token"},
		{token, "", "other", now, "--app does not match --token"},
		{token, "", "", now.Add(time.Minute), "token_expired"},
		{"nonsense", "bob", "x", now, ""}, // the mesh shall judge
		{"", "bob", "", now, ""},
	} {
		if err := ReadToken(tt.token).Check(tt.user, tt.app, tt.at); (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%q as %q of %q: %v, want %q", tt.token, tt.user, tt.app, err, tt.says)
		}
	}
}
