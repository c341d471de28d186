package mesh_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/wire"
)

const betaTopic = "com.example.chat.beta"

func (w *pushWorld) setOtherTopics(topics ...string) error {
	change := admin.PushChange{APNs: w.providers.Setup().APNs}
	change.APNs.OtherTopics = &topics
	_, err := w.first().Asked(w.t.Context(), pushBackend, admin.ConfigurePush.Query(admin.ConfigurePushArgs{App: "demo", Change: change}))
	return err
}

func TestPushTopics(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone, beta := w.device("bob", push.APNs), w.providers.Add(push.Device{Provider: push.APNs, Topic: betaTopic})
		_, err := pushCall(w, pushBackend, admin.RegisterPush, admin.RegisterPushArgs{User: "bob", Device: "beta", Registration: pushtest.Registration(beta)})
		w.expectCode("an unlisted topic", err, wire.CodeConflict)
		w.expectCode("an invalid topic", w.setOtherTopics("beta"), wire.CodeBadRequest)
		w.expectCode("too many topics", w.setOtherTopics(slices.Repeat([]string{betaTopic}, 32)...), wire.CodeBadRequest)

		ok(t, w.setOtherTopics(betaTopic))
		w.register("bob", "beta", beta)
		w.tell("alice", "bob", "one")
		w.expect("a second topic", time.Minute, beta, "alice: one (1)")

		ok(t, w.setOtherTopics())
		w.tell("alice", "bob", "two")
		w.expect("a removed topic", time.Minute, beta)
		w.expect("the default topic", 0, phone, "alice: one (1)", "alice: two (2)")
	})
}

func TestPushTopicsNeedLevel4(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) { w.maxFeatureLevel = 3 }, func(_ *testing.T, w *pushWorld) {
		w.expectCode("a second topic", w.setOtherTopics(betaTopic), wire.CodeUnavailable)
	})
}
