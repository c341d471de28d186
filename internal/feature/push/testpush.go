package push

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// testTimeout limits the wait for providers in a test.
const testTimeout = 5 * time.Second

// test handles admin.TestPush. It ignores backoff, so that it shows the provider's present answer.
func (s *Service) test(ctx context.Context, p relay.Peer, a admin.TestPushArgs) (admin.PushTest, error) {
	test := admin.PushTest{Node: s.cfg.Cluster.Node}
	user, err := owner(p, a.User)
	if err != nil {
		return test, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout+testTimeout)
	defer cancel()
	settings, err := s.enabledSettings(ctx, p.App)
	if err != nil {
		return test, err
	}
	devices, err := s.devices(ctx, p.App, user, settings.DeviceKey)
	if err != nil {
		return test, err
	}
	devices = slices.DeleteFunc(s.active(inboxOf(p.App, user), devices), func(d device) bool { return a.Device != "" && d.name != a.Device })
	if a.Device != "" && len(devices) == 0 {
		return test, wire.Errorf(wire.CodeNotFound, "user %q has no device %.200q", user, a.Device)
	}
	n := provider.Notification{
		App: p.App, User: user, Title: "Test notification", Body: "Push notifications work on this device.",
		Tag: deviceKey(settings.DeviceKey).tag(user, ""),
	}
	inbox, err := s.cfg.Router.Read(ctx, inboxOf(p.App, user), &wire.History{Folded: true, Newest: true, Limit: 1}, wire.PageBytes)
	if err != nil {
		return test, err
	}
	n.Badge = int(inbox.UnreadMessages) // a test must not reset the badge
	test.Results = make([]admin.PushOutcome, len(devices))
	var sends sync.WaitGroup
	for i, d := range devices {
		n := n
		if d.ThreadBadge {
			n.Badge += int(inbox.UnreadReplies)
		}
		sends.Go(func() { test.Results[i] = s.testDevice(ctx, settings.Credentials, d, n) })
	}
	sends.Wait()
	return test, nil
}

func (s *Service) testDevice(ctx context.Context, credentials provider.Credentials, d device, n provider.Notification) admin.PushOutcome {
	outcome := admin.PushOutcome{Device: d.name, Provider: d.Provider, Outcome: admin.PushSkipped}
	if s.suspended(inboxOf(n.App, n.User)) {
		outcome.Reason = "the user is suspended"
		return outcome
	}
	if d.Provider == provider.Other {
		outcome.Reason = "the app's backend sends to this device"
		return outcome
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	start := time.Now()
	result := s.send(ctx, credentials, d, n)
	outcome.Outcome, outcome.Reason, outcome.Ms = string(result.Outcome), result.Reason, time.Since(start).Milliseconds()
	return outcome
}
