package seal

import (
	"crypto/hkdf"
	"crypto/sha256"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/starling-im/starling/room"
)

// clusterKeyID has a space, so no key file can use it.
const clusterKeyID = "cluster secret"

// WithClusterSecret returns a ring that also has a key derived from the secret
// that all nodes share. That key encrypts the room.NodesOnly rooms while an app has no
// key of its own, and no other room.
func (r *Ring) WithClusterSecret(secret []byte) *Ring {
	derived, err := hkdf.Key(sha256.New, secret, nil, "starling app store", chacha20poly1305.KeySize)
	k := key{id: clusterKeyID}
	if err == nil {
		err = k.derive(derived)
	}
	if err != nil {
		panic("seal: " + err.Error()) // the sizes are constant
	}
	with := &Ring{cluster: []key{k}}
	if r != nil {
		with.apps = r.apps
	}
	return with
}

// ForStore returns a ring for an app's internal store (the room.NodesOnly rooms). It has the app's
// own keys, and the key from WithClusterSecret as the oldest.
func (r *Ring) ForStore(app string) *Ring {
	if r == nil {
		return nil
	}
	return &Ring{apps: map[string][]key{app: slices.Concat(r.cluster, r.apps[app])}}
}

// forRoom returns the ring that applies to a room.
func (r *Ring) forRoom(id room.ID) *Ring {
	if room.NodesOnly(id.Room) {
		return r.ForStore(id.App)
	}
	return r
}
