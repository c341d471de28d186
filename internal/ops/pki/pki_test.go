package pki

import (
	"bytes"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

func TestAuthoritiesSurviveRestart(t *testing.T) {
	root, err := identity.NewRoot("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	store := &authorities{dir: filepath.Join(t.TempDir(), SignerFolder)}
	want := map[string][]byte{}
	for _, region := range []string{"fra", "iad", "fra"} { // the second fra replaces the first
		a, err := root.ForRegion(region, time.Now())
		if err == nil {
			err = store.add(a)
		}
		if err != nil {
			t.Fatal(err)
		}
		want[region] = a.PEM()
	}
	restarted := &authorities{dir: store.dir}
	if err := restarted.load(); err != nil {
		t.Fatal(err)
	}
	for name, s := range map[string]*authorities{"running": store, "restarted": restarted} {
		if len(s.all()) != len(want) {
			t.Errorf("%s: %d authorities, want %d", name, len(s.all()), len(want))
		}
		for region, chain := range want {
			if a := s.get(region); a == nil || !bytes.Equal(a.PEM(), chain) {
				t.Errorf("%s: the authority of %s is not the latest one", name, region)
			}
		}
	}
}

// Nodes that are one step apart can decrypt each other's gossip, and a full rotation
// retires the old key.
func TestGossipRotationKeepsAdjacentStepsCompatible(t *testing.T) {
	secret := bytes.Repeat([]byte{1}, gossipKeyBytes)
	has := func(keys [][]byte, key []byte) bool {
		return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
	}
	var stored directory.GossipKeys
	for range 2 {
		old := decodeGossipKeys(stored, secret)[0]
		for range rotationSteps {
			before := decodeGossipKeys(stored, secret)
			stored = nextGossipKeys(stored, secret)
			if after := decodeGossipKeys(stored, secret); !has(before, after[0]) || !has(after, before[0]) {
				t.Errorf("versions %d and %d cannot decrypt each other", stored.Version-1, stored.Version)
			}
		}
		if keys := decodeGossipKeys(stored, secret); len(keys) != 1 || has(keys, old) {
			t.Errorf("version %d has %d keys; old key retained: %v", stored.Version, len(keys), has(keys, old))
		}
	}
}

func TestTokenLife(t *testing.T) {
	const week = 7 * 24 * 3600
	for _, c := range []struct {
		seconds  int64
		many, ok bool
	}{
		{1, false, true}, {week, false, true}, {week + 1, true, true},
		{0, false, false}, {-1, true, false}, {week + 1, false, false}, {300 * week, true, false}, {math.MaxInt64, true, false},
	} {
		life, err := tokenLife(c.seconds, c.many)
		if c.ok && life.Seconds() != float64(c.seconds) || !c.ok && wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("tokenLife(%d, %v) = %v, %v", c.seconds, c.many, life, err)
		}
	}
}

func TestAdvertisedAddr(t *testing.T) {
	for addr, want := range map[string]string{
		"node.test:7400": "node.test:7400", "192.0.2.1:7400": "192.0.2.1:7400",
		":7400": "192.0.2.9:7400", "0.0.0.0:7400": "192.0.2.9:7400", "[::]:7400": "192.0.2.9:7400",
		"node.test": "", "node.test:": "", "node.test:0": "",
	} {
		got, err := advertisedAddr(admin.Enrollment{Addr: addr, From: "192.0.2.9:1234"})
		if got != want || (want == "") != (wire.Code(err) == wire.CodeBadRequest) {
			t.Errorf("%q: got %q, %v; want %q", addr, got, err, want)
		}
	}
}

func TestTrySignersStopsAtARefusal(t *testing.T) {
	errs := map[string]error{
		"down":      wire.Errorf(wire.CodeUnavailable, "down"),
		"elsewhere": wire.Errorf(wire.CodeNotFound, "signs for another region"),
		"refuses":   wire.Errorf(wire.CodeRevoked, "revoked"),
	}
	call := func(signer string) ([]byte, error) { return []byte(signer), errs[signer] }
	if got, err := trySigners([]string{"down", "elsewhere", "signs", "refuses"}, call); err != nil || string(got) != "signs" {
		t.Errorf("after two that cannot sign: %q, %v", got, err)
	}
	if _, err := trySigners([]string{"down", "refuses", "signs"}, call); !errors.Is(err, errs["refuses"]) {
		t.Errorf("after a refusal: %v", err)
	}
	if _, err := trySigners(nil, call); wire.Code(err) != wire.CodeUnavailable {
		t.Errorf("without signers: %v", err)
	}
}
