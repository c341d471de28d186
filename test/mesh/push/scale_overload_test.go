package push_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestPushesYieldToChatAndCatchUp(t *testing.T) {
	var delay atomic.Int64
	prepare := func(w *simcluster.PushWorld) {
		w.Survive = geo.SurviveNone
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport, n.SchedulingDelay = w.Providers, func() time.Duration { return time.Duration(delay.Load()) }
		}
	}
	simcluster.InPushWorld(t, simcluster.OnePushNode, prepare, func(t *testing.T, w *simcluster.PushWorld) {
		const messages = 1000
		var users []string
		var phones []provider.Device
		for i := range 20 {
			users = append(users, fmt.Sprint("user", i))
			phones = append(phones, w.Device(users[i], provider.FCM))
		}
		group(w, "team", append(users, "reader")...)
		list := simcluster.WatchLive(t.Context(), w.Connect("reader"), "reader")
		sent := 0
		chat := func() (pushes int) {
			before := len(w.Providers.Received(phones[0]))
			for range messages {
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				_, err := w.Server.Publish(ctx, client.Message{Room: "team", Content: fmt.Sprint(sent), ActAs: "alice"})
				cancel()
				ok(t, err)
				sent++
				time.Sleep(25 * time.Millisecond)
			}
			return len(w.Providers.Received(phones[0])) - before
		}
		calm := chat()
		delay.Store(int64(100 * time.Millisecond))
		if pressed := chat(); pressed >= calm || pressed == 0 {
			t.Errorf("a phone got %d pushes under pressure, and %d before", pressed, calm)
		}
		delay.Store(0)
		time.Sleep(15 * time.Second)
		for _, phone := range phones {
			all := w.Providers.Received(phone)
			if last := all[len(all)-1]; last.Body != fmt.Sprint(sent-1) || last.Badge != sent {
				t.Errorf("the last push is %q with the badge %d, after %d messages", last.Body, last.Badge, sent)
			}
		}
		if entries := list.Entries(); len(entries) != 1 || entries[0].Unread != sent {
			t.Errorf("the list is %+v, after %d messages", entries, sent)
		}
	})
}
