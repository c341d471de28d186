package sites_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A direct conversation that was created at its user's home keeps its history if a recovery of the
// directory loses that home.
func TestDirectoryRecoveryLosesHome(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.BeginLoss()
		pia, direct := userID("pia"), ""
		for i, group := 0, uint32(0); group != 1; i++ { // without the home, it belongs in fra
			direct = client.DirectRoom(pia, userID(fmt.Sprint(i)))
			group, _ = w.First().Directory().Locate("demo", direct)
		}
		(&simcluster.HomesWorld{World: w}).SetHome("iad", pia)
		time.Sleep(10 * time.Second)
		c := w.Dial(pia, 0)
		w.ExpectNextSeq(c, direct, 1)
		simcluster.CloseAll(c)
		w.RecoverFromSin(false, "fra-1", "iad-1")
		c = w.Dial(pia, 0)
		defer c.Close()
		w.ExpectNextSeq(c, direct, 2)
	})
}

func TestInboxHomesOutliveTheirSite(t *testing.T) {
	for _, stolen := range []bool{false, true} {
		t.Run(fmt.Sprint("stolen=", stolen), func(t *testing.T) {
			simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
				w.Outgrow()
				piaID, kaiID := userID("pia"), userID("kai")
				direct := client.DirectRoom(piaID, kaiID)
				kai := w.SignIn(simcluster.ViaCloud, edge.Claims{User: kaiID})
				w.Say(kai, direct, "before the home")
				w.SetHome("plant", piaID)
				w.ExpectHome(piaID, "plant")
				w.ExpectIn("plant", direct)
				w.Say(kai, direct, "at the site")
				time.Sleep(time.Minute) // the cloud's copy catches up

				if stolen {
					w.Kill("plant-1", 100)
					_, err := simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
					ok(t, err)
					_, err = simcluster.OperateOn(w.World, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
					ok(t, err)
				} else {
					w.Expect(fmt.Sprint(admin.SiteRemoved, nil), func() string {
						removal, err := simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
						return fmt.Sprint(removal.Site.State, err)
					})
				}
				w.ExpectNextSeq(kai, direct, 3)
				w.SetHome("fra", piaID)
				w.ExpectHome(piaID, "fra")
				w.ExpectNextSeq(kai, direct, 4)
				w.ExpectList(w.SignIn(simcluster.ViaCloud, edge.Claims{User: piaID}), direct+"=4")
			})
		})
	}
}
