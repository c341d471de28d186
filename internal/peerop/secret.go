package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// Keyring returns the keys that the calling node may have.
	Keyring = define[admin.NoArgs, Keys]("secret.keyring")
	// SecretHere reports how far a node has followed a rotation of the cluster secret.
	SecretHere = define[admin.NoArgs, SecretProgress]("secret.here")
)

// Keys are the cluster secrets after the initial one, or a site's share of them.
type Keys struct {
	// Site and ObjectNames are set in a site's share.
	Site        string `json:"site,omitzero"`
	ObjectNames []byte `json:"object_names,omitempty"`
	// Secrets are sorted from oldest to newest.
	Secrets []Secret `json:"secrets"`
}

// Secret is one cluster secret.
type Secret struct {
	ID string `json:"id"`
	// Version is the directory.SecretState.Version that introduced it.
	Version uint64 `json:"version"`
	// Value is the secret. A site gets a value of its own, and in Guests and Apps the keys that it
	// therefore cannot derive.
	Value  []byte             `json:"value"`
	Guests []byte             `json:"guests,omitempty"`
	Apps   map[string]AppKeys `json:"apps,omitempty"`
}

// AppKeys are the keys of one app under one cluster secret.
type AppKeys struct {
	AppID string `json:"app_id,omitzero"`
	Sign  []byte `json:"sign"`
	Store []byte `json:"store"`
	// Avatars is set for a limited site, whose Sign and Store are its own.
	Avatars []byte `json:"avatars,omitempty"`
}

// SecretProgress is the result of [SecretHere].
type SecretProgress struct {
	// Version is the node's directory.SecretState.Version, or 0 while it lacks one of its secrets.
	Version uint64 `json:"version"`
	// Reencrypting reports that a group that the node leads may have data under an older secret.
	Reencrypting bool `json:"reencrypting,omitzero"`
}
