package access_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestSilentNodeKeepsItsLastSizes(t *testing.T) {
	regions := []string{"fra", "iad"}
	for silent, region := range regions { // the first is the coordinator
		t.Run(region, func(t *testing.T) {
			simcluster.InProduction(t, regions, func(t *testing.T, w *simcluster.FunctionWorld) {
				other := 1 - silent
				far, near := "~"+region+"/full", "~"+regions[other]+"/near"
				fillRoom(w.World, w.User("alice", silent), far)
				bob := w.User("bob", other)
				w.Post(bob, client.Message{Room: near, Content: "hello"})
				time.Sleep(2 * time.Minute) // until the sizes are measured
				w.SetProfileSetting("stored=25")
				w.SetProfileSetting("files=25000")
				time.Sleep(5 * time.Second)
				w.Stop(region + "-1")
				time.Sleep(time.Minute)

				_, err := bob.Publish(t.Context(), client.Message{Room: near, Content: "more"})
				if err == nil || wire.AsError(err).Quota != relay.QuotaStored {
					t.Errorf("a send gets %v", err)
				}
				_, err = bob.Upload(t.Context(), near, "more", "", bytes.NewReader(simcluster.Grain(9, 2000)), nil)
				if err == nil || wire.AsError(err).Quota != relay.QuotaFiles {
					t.Errorf("an upload gets %v", err)
				}
			})
		})
	}
}
