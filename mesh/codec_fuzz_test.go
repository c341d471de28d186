package mesh

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"io"
	"testing"
)

// FuzzDecodeMeta checks that the signed bytes of any accepted metadata cover exactly the decoded
// fields.
func FuzzDecodeMeta(f *testing.F) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		f.Fatal(err)
	}
	for _, m := range []meta{
		{instance: 1},
		{instance: 1 << 63, region: "eu", addr: "192.0.2.1:7000", version: "v1", keys: 3, flags: flagDraining | flagOutbound, parents: []string{"a", "b"}},
	} {
		b, err := m.encode("c", "n", key)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMeta(b)
		if err != nil {
			return
		}
		if len(m.parents) > parentsMax || !bytes.Equal(m.body(), m.signed) {
			t.Fatalf("%+v is signed as %x", m, m.signed)
		}
		m.signedBy("c", "n", &key.PublicKey)
	})
}

// FuzzDecodeKeys checks that an accepted response has at least one key.
func FuzzDecodeKeys(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x01\x100123456789abcdef\x10fedcba9876543210"))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x01\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, keys, err := decodeKeys(b); err == nil && len(keys) == 0 {
			t.Fatal("no key, and the first one is used")
		}
	})
}

// answers is a stream that discards writes and returns canned responses.
type answers struct{ io.Reader }

func (answers) Write(p []byte) (int, error) { return len(p), nil }

// FuzzProbe checks that an accepted probe response has only valid names and a valid address.
func FuzzProbe(f *testing.F) {
	line := `{"cluster":"c","node":"n","region":"eu","seen":"192.0.2.1:7000","time":1}` + "\n"
	f.Add([]byte(line + line + line + line + line))
	f.Add([]byte(`{"cluster":"\u001b[2J"}` + "\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := runProbe(answers{bytes.NewReader(b)})
		if err == nil && p.check() != nil {
			t.Fatalf("%+v", p)
		}
	})
}
