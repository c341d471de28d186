package mesh_test

import (
	"crypto/x509"
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// certify gives the nodes short-lived certificates. The first node signs further ones.
func (w *world) certify(life time.Duration) {
	w.certLife = life
	folder := filepath.Join(w.path(w.peers[0].ID), starling.SignerFolder)
	ok(w.t, os.MkdirAll(folder, 0o700))
	for i := range w.peers {
		p := &w.peers[i]
		authority, err := w.root.ForRegion(p.Region, time.Now())
		ok(w.t, err)
		text, err := authority.KeyPEM()
		ok(w.t, err)
		ok(w.t, os.WriteFile(filepath.Join(folder, p.Region+".crt"), authority.PEM(), 0o600))
		ok(w.t, os.WriteFile(filepath.Join(folder, p.Region+".key"), text, 0o600))
		key, err := identity.NewKey()
		ok(w.t, err)
		chain, err := authority.Sign(identity.Request{Node: p.ID, Region: p.Region, Key: key.Public(), Life: life}, time.Now())
		ok(w.t, err)
		text, err = identity.EncodeKey(key)
		ok(w.t, err)
		w.write(p.ID+".pem", chain)
		w.write(p.ID+".key", text)
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		ok(w.t, err)
		p.Key = base64.StdEncoding.EncodeToString(der)
	}
	w.peers[0].Signer = true
}

// A site is cut off until its node's certificate and its users' tokens have expired, and the node
// restarts meanwhile. Afterwards the node gets a new certificate using only its key, its users
// reconnect, and pending messages are committed. A node that was revoked meanwhile gets no
// certificate.
func TestFault28RejoinAfterExpiry(t *testing.T) {
	t.Parallel()
	life, away, token := 2*time.Minute, 3*time.Minute, time.Minute
	if os.Getenv("STARLING_LONG") != "" {
		life, away, token = 48*time.Hour, 72*time.Hour, time.Hour
	}
	synctest.Test(t, func(t *testing.T) {
		s := &site{world: newWorld(t, "fra", "gru", "sin")}
		s.survive, s.tokenLife = geo.SurviveNode, token
		s.certify(life)
		for _, p := range s.peers {
			s.start(p.ID)
		}
		s.users = append(s.users, s.dial("user-0", 1))
		s.say("a", 10)
		for root := (starling.GroupPlan{}); len(root.Voters) < 3; time.Sleep(time.Second) { // with only two voters, neither could be revoked
			ok(t, s.ask("fra-1", "groups.explain", &root, "0"))
		}
		alone := func(id string) { cut(nodes(id))(&story{world: s.world}) }
		alone("gru-1")
		alone("sin-1")
		s.say("b", 10)
		time.Sleep(away / 2)
		s.kill("gru-1", 0)
		s.start("gru-1")
		time.Sleep(away / 2)

		s.net.Heal()
		alone("sin-1")
		healed := time.Now()
		s.wait()
		t.Logf("all is committed %v after the cut", time.Since(healed))
		s.judge(20, 0)
		var revoked any
		ok(t, s.ask("fra-1", "node.revoke", &revoked, "1", "sin-1"))
		s.net.Heal()
		if err := s.died("sin-1", time.Minute); wire.Code(err) != wire.CodeRevoked {
			t.Errorf("a node that was revoked ended with %v", err)
		}
		s.end()
	})
}
