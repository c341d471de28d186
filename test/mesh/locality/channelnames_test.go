package locality_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestChannelNamesWhileARegionIsLost(t *testing.T) {
	inDeployment(t, []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 3)}, func(t *testing.T, d deployment) {
		ann := d.dialNode("fra-1", "ann")
		rename := func(id, title string) client.Message {
			return client.Message{Room: id, Kind: client.KindSet, Content: title, Detail: &client.Detail{Key: "title"}}
		}
		for _, id := range []string{"~sin/ops", "~fra/mine"} {
			simcluster.Say(t, ann, client.Message{Room: id, Kind: client.KindCreate, Access: client.AccessMembers})
		}
		simcluster.Say(t, ann, rename("~sin/ops", "ops"))
		time.Sleep(10 * time.Second)
		lost, err := d.First().GroupOf("demo", "~sin/ops")
		ok(t, err)
		for _, node := range d.NodesIn("sin") {
			d.Kill(node, 100)
		}
		d.Await("the outage", 3*time.Minute, func() bool { return d.First().Parts.Router.GroupCutOff(lost) })
		time.Sleep(30 * time.Second) // until the other groups have leaders again

		simcluster.ExpectCode(t, ann, "the name of a channel in the lost region", rename("~fra/mine", "ops"), wire.CodeConflict)
		simcluster.Say(t, ann, rename("~fra/mine", "lunch"))
	})
}
