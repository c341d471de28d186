package push_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

const betaTopic = "com.example.chat.beta"

func setOtherTopics(w *simcluster.PushWorld, topics ...string) error {
	change := admin.PushChange{APNs: w.Providers.Setup().APNs}
	change.APNs.OtherTopics = &topics
	_, err := w.First().Asked(w.T.Context(), simcluster.PushBackend, admin.ConfigurePush.Query(admin.ConfigurePushArgs{App: "demo", Change: change}))
	return err
}

func TestPushTopics(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, beta := w.Device("bob", push.APNs), w.Providers.Add(push.Device{Provider: push.APNs, Topic: betaTopic})
		_, err := simcluster.PushCall(w, simcluster.PushBackend, admin.RegisterPush, admin.RegisterPushArgs{User: "bob", Device: "beta", Registration: pushtest.Registration(beta)})
		w.ExpectCode("an unlisted topic", err, wire.CodeConflict)
		w.ExpectCode("an invalid topic", setOtherTopics(w, "beta"), wire.CodeBadRequest)
		w.ExpectCode("too many topics", setOtherTopics(w, slices.Repeat([]string{betaTopic}, 32)...), wire.CodeBadRequest)

		ok(t, setOtherTopics(w, betaTopic))
		w.Register("bob", "beta", beta)
		w.Tell("alice", "bob", "one")
		w.Expect("a second topic", time.Minute, beta, "alice: one (1)")

		ok(t, setOtherTopics(w))
		w.Tell("alice", "bob", "two")
		w.Expect("a removed topic", time.Minute, beta)
		w.Expect("the default topic", 0, phone, "alice: one (1)", "alice: two (2)")
	})
}

func TestPushTopicsNeedLevel4(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.MaxFeatureLevel = 3 }, func(_ *testing.T, w *simcluster.PushWorld) {
		w.ExpectCode("a second topic", setOtherTopics(w, betaTopic), wire.CodeUnavailable)
	})
}
