package privacy_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestErasureTakesNoRoundTripPerRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rooms = 64
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		defer w.StopAll()
		server := w.AsServer()
		defer simcluster.CloseAll(server)
		for _, m := range []client.Message{
			{Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "host"},
			{Kind: client.KindJoin, ActAs: "mira"},
			{Content: "hello", ActAs: "mira"},
		} {
			simcluster.SayMany(t, server, rooms, func(i int) client.Message {
				m.Room = fmt.Sprint("~fra/r", i)
				return m
			})
		}
		simcluster.Say(t, server, client.Message{Room: "~fra/r0", Kind: client.KindJoin, ActAs: "odo"})
		roundTrip, _ := geo.Pops().RTT("fra", "iad")
		tripsFor := func(user string, want int) int {
			start := time.Now()
			report, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", user)
			if err != nil || report.Rooms != want {
				t.Fatalf("%s has left %d rooms, want %d: %v", user, report.Rooms, want, err)
			}
			return int(time.Since(start) / roundTrip)
		}
		if one, all := tripsFor("odo", 1), tripsFor("mira", rooms); all-one >= rooms {
			t.Errorf("one room takes %d round trips, and %d rooms take %d", one, rooms, all)
		}
	})
}
