package locality_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// slowServers are push providers and a webhook that accept a request at once, and answer late.
type slowServers struct {
	providers *pushtest.Providers
	webhook   simcluster.Pushes
}

const answerTime = 400 * time.Millisecond

func (s *slowServers) RoundTrip(r *http.Request) (*http.Response, error) {
	defer time.Sleep(answerTime)
	if r.URL.Host == "example.com" {
		return s.webhook.RoundTrip(r)
	}
	return s.providers.RoundTrip(r)
}

// expectMove checks that a room accepts events in a region within some time after start.
func (w *world) expectMove(room, region string, start time.Time, limit time.Duration) {
	w.T.Helper()
	for !slices.Contains(w.regionsOf(room), region) && time.Since(start) < limit {
		time.Sleep(5 * time.Millisecond)
	}
	if w.T.Logf("%s is in %v after %v", room, w.regionsOf(room), time.Since(start)); time.Since(start) >= limit {
		w.T.Errorf("%s should be in %s within %v", room, region, limit)
	}
}

func (w *world) awaitGlobalGroups() {
	w.MustChange(directory.Change{Spread: true})
	w.AwaitDirectory("the global groups", func(s *directory.State) bool { return s.IsGlobal("demo") && s.GlobalSettled() })
}

func TestConsumersDelayNoMoveAndRepeatNothing(t *testing.T) {
	servers := &slowServers{providers: pushtest.New()}
	withServers := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Env.Transport = servers }) }
	inWorld(t, []string{"fra", "iad", "sin", "sin", "sin"}, withServers, func(t *testing.T, w *world) {
		w.awaitGlobalGroups()
		pushes := &simcluster.PushWorld{World: w.World, Providers: servers.providers}
		pushes.Configure(servers.providers.Setup())
		simcluster.PutCRM(w.World, "crm", "https://example.com/crm")
		phone, direct := pushes.Device("bo", provider.FCM), client.DirectRoom("ann", "bo")
		time.Sleep(45 * time.Second) // the small regions borrow their voters

		ann := w.connect("ann", "sin-1")
		w.expectMove(client.InboxRoom("ann"), "sin", time.Now(), time.Second)

		start := time.Now()
		w.Say(ann, direct, "hello", 3)
		w.expectMove(direct, "sin", start, 2*time.Second+answerTime)
		time.Sleep(15 * time.Second)
		if got := servers.webhook.Took(); len(got) != 3 {
			t.Errorf("for 3 messages, the webhook received %q", got)
		}

		// The room learns only after seconds that a message was pushed. A mention is also stored in the inbox.
		for i, mentions := range [][]string{nil, {"bo"}} {
			before, region := len(servers.providers.Received(phone)), []string{"sin", "fra"}[i]
			simcluster.Say(t, ann, client.Message{Room: direct, Content: fmt.Sprint("news ", i), Detail: &client.Detail{Mentions: mentions}})
			time.Sleep(time.Second)
			bo := w.connect("bo", region+"-1")
			w.expectMove(client.InboxRoom("bo"), region, time.Now(), 2*time.Second)
			simcluster.CloseAll(bo)
			time.Sleep(40 * time.Second)
			if got := servers.providers.Received(phone)[before:]; len(got) != 1 {
				t.Errorf("for one message that mentions %q, the phone received %+v", mentions, got)
			}
		}
	})
}
