package nodecmd

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/textfile"
)

// NodeFile is a node's configuration in its data folder, where run finds it.
const NodeFile = "node.yaml"

// LoadAuthority reads DIR/NAME.crt and .key; fs.ErrNotExist if one is missing.
func LoadAuthority(dir, name string) (*identity.Authority, error) {
	chain, err := textfile.ReadPEM(filepath.Join(dir, name+".crt"))
	if err != nil {
		return nil, err
	}
	key, err := textfile.ReadPEM(filepath.Join(dir, name+".key"))
	if err != nil {
		return nil, err
	}
	return identity.Load(chain, key)
}

// SaveAuthority writes what loadAuthority reads. The key comes last: nodes look for it.
func SaveAuthority(dir, name string, a *identity.Authority) error {
	key, err := a.KeyPEM()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, name+".key")
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(
		os.MkdirAll(dir, 0o700),
		home.WriteFile(filepath.Join(dir, name+".crt"), a.PEM()),
		home.WriteFile(path, key),
	)
}

// NodeKey loads or makes the private key that a node keeps for life, in its data
// folder.
func NodeKey(dir string) (*ecdsa.PrivateKey, error) {
	path := filepath.Join(dir, "node.key")
	text, err := textfile.ReadPEM(path)
	if err == nil {
		return parseKey(path, text)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := identity.NewKey()
	if err != nil {
		return nil, err
	}
	if text, err = identity.EncodeKey(key); err != nil {
		return nil, err
	}
	return key, errors.Join(os.MkdirAll(dir, 0o700), home.WriteFile(path, text))
}

func parseKey(path string, text []byte) (*ecdsa.PrivateKey, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s contains no PEM-encoded key", path)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	ec, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s does not contain an ECDSA key", path)
	}
	return ec, nil
}

// PublicKey is a node's public key as the configuration and the directory have it.
func PublicKey(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	return base64.StdEncoding.EncodeToString(der), err
}

// EncodeSecret returns the text form of a secret.
func EncodeSecret(b []byte) []byte { return []byte(base64.StdEncoding.EncodeToString(b) + "\n") }

// NewSecret returns a random secret.
func NewSecret() []byte {
	b := make([]byte, 32)
	_, _ = rand.Read(b) // never fails
	return b
}
