package sites_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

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
		s := &simcluster.Site{World: simcluster.NewWorld(t, "fra", "gru", "sin")}
		s.Survive, s.TokenLife = geo.SurviveNode, token
		s.Certify(life)
		for _, p := range s.Peers {
			s.Start(p.ID)
		}
		s.Users = append(s.Users, s.Dial("user-0", 1))
		s.Say("a", 10)
		for root := (starling.GroupPlan{}); len(root.Voters) < 3; time.Sleep(time.Second) { // with only two voters, neither could be revoked
			ok(t, s.Ask("fra-1", "groups.explain", &root, "0"))
		}
		alone := func(id string) { simcluster.Cut(simcluster.Nodes(id))(&simcluster.Story{World: s.World}) }
		alone("gru-1")
		alone("sin-1")
		s.Say("b", 10)
		time.Sleep(away / 2)
		s.Kill("gru-1", 0)
		s.Start("gru-1")
		time.Sleep(away / 2)

		s.Net.Heal()
		alone("sin-1")
		healed := time.Now()
		s.Wait()
		t.Logf("all is committed %v after the cut", time.Since(healed))
		s.Judge(20, 0)
		var revoked any
		ok(t, s.Ask("fra-1", "node.revoke", &revoked, "1", "sin-1"))
		s.Net.Heal()
		if err := s.Died("sin-1", time.Minute); wire.Code(err) != wire.CodeRevoked {
			t.Errorf("a node that was revoked ended with %v", err)
		}
		s.End()
	})
}
