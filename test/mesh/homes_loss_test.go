package mesh_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
)

// A direct conversation that was created at its user's home keeps its history if a recovery of the
// directory loses that home.
func TestDirectoryRecoveryLosesHome(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.beginLoss()
		pia, direct := userID("pia"), ""
		for i, group := 0, uint32(0); group != 1; i++ { // without the home, it belongs in fra
			direct = client.DirectRoom(pia, userID(fmt.Sprint(i)))
			group, _ = w.first().Directory().Locate("demo", direct)
		}
		(&homesWorld{world: w}).setHome("iad", pia)
		time.Sleep(10 * time.Second)
		c := w.dial(pia, 0)
		w.expectNextSeq(c, direct, 1)
		closeAll(c)
		w.recoverFromSin(false, "fra-1", "iad-1")
		c = w.dial(pia, 0)
		defer c.Close()
		w.expectNextSeq(c, direct, 2)
	})
}

func TestInboxHomesOutliveTheirSite(t *testing.T) {
	for _, stolen := range []bool{false, true} {
		t.Run(fmt.Sprint("stolen=", stolen), func(t *testing.T) {
			withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
				w.outgrow()
				piaID, kaiID := userID("pia"), userID("kai")
				direct := client.DirectRoom(piaID, kaiID)
				kai := w.signIn(viaCloud, edge.Claims{User: kaiID})
				w.say(kai, direct, "before the home")
				w.setHome("plant", piaID)
				w.expectHome(piaID, "plant")
				w.expectIn("plant", direct)
				w.say(kai, direct, "at the site")
				time.Sleep(time.Minute) // the cloud's copy catches up

				if stolen {
					w.kill("plant-1", 100)
					_, err := operateOn(w.world, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
					ok(t, err)
					_, err = operateOn(w.world, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
					ok(t, err)
				} else {
					w.expect(fmt.Sprint(admin.SiteRemoved, nil), func() string {
						removal, err := operateOn(w.world, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
						return fmt.Sprint(removal.Site.State, err)
					})
				}
				w.expectNextSeq(kai, direct, 3)
				w.setHome("fra", piaID)
				w.expectHome(piaID, "fra")
				w.expectNextSeq(kai, direct, 4)
				w.expectList(w.signIn(viaCloud, edge.Claims{User: piaID}), direct+"=4")
			})
		})
	}
}
