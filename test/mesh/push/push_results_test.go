package push_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func expectResults(w *simcluster.PushWorld, user string, want ...string) {
	w.T.Helper()
	results, err := simcluster.PushCall(w, simcluster.PushBackend, admin.PushResults, admin.PushResultsArgs{User: user})
	ok(w.T, err)
	var got []string
	for _, r := range results {
		got = append(got, r.Kind+" "+r.Device+" "+r.Outcome)
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("%s has the results %q, want %q", user, got, want)
	}
}

// Results come from whichever node sent, outlive their device, and end with their user.
func TestPushResults(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		user := w.KeptIn("sin")
		phone := w.Device(user, push.FCM)
		w.Tell("alice", user, "hello")
		w.Expect("a message", 10*time.Second, phone, "alice: hello (1)")
		w.Providers.Expire(phone)
		_, err := simcluster.PushCall(w, simcluster.PushBackend, admin.TestPush, admin.TestPushArgs{User: user})
		ok(t, err)
		w.ExpectDevices(user)
		expectResults(w, user, "test fcm gone", "alert fcm sent")
		expectResults(w, "alice")

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_, err = admin.PushResults.Call(ctx, w.Connect("alice"), admin.PushResultsArgs{User: user})
		w.ExpectCode("a user's request", err, wire.CodeForbidden)
		_, err = erase.User(ctx, simcluster.Operating{World: w.World}, "demo", user)
		ok(t, err)
		time.Sleep(time.Second)
		expectResults(w, user)
	})
}
