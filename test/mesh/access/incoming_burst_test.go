package access_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const rateNotice = "were refused, because they came too fast"

// postAtOnce posts the texts concurrently, and returns those that were accepted.
func postAtOnce(d simcluster.SignInDesk, path string, count int, text func(int) string) (accepted []string) {
	var mu sync.Mutex
	var posts sync.WaitGroup
	for i := range count {
		posts.Go(func() {
			answer := d.Posts("(200|403 action|429)", path, fmt.Sprintf(`{"text":%q}`, text(i)))
			mu.Lock()
			defer mu.Unlock()
			if answer == "ok" {
				accepted = append(accepted, text(i))
			}
		})
	}
	posts.Wait()
	return accepted
}

func textsOf(events []client.Event) string {
	var all strings.Builder
	for _, e := range events {
		all.WriteString(e.Content + "\n")
	}
	return all.String()
}

func TestWebhookCombinesBurst(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann := w.SignInDesk(0), w.DialForTest("ann", 0)
		hook := newWebhook(t, ann, "ops")
		alert := func(i int) string { return fmt.Sprintf("host-%03d is down", i) }
		accepted := postAtOnce(d, hook.Path, 250, alert)
		events := w.Events(ann, "ops")
		if len(accepted) != 250 || len(events) > 110 {
			t.Errorf("%d of 250 posts were accepted, as %d events", len(accepted), len(events))
		}
		for _, text := range accepted {
			if n := strings.Count(textsOf(events), text); n != 1 {
				t.Errorf("the room has %q %d times", text, n)
			}
		}

		mentions := []string{"<@ann>", "<!here>", "<!channel>", "nobody"}
		postAtOnce(d, hook.Path, len(mentions), func(i int) string { return mentions[i] })
		events = w.Events(ann, "ops")
		got := events[len(events)-1].Detail
		if got == nil || fmt.Sprint(got.Mentions) != "[ann]" || got.Everyone != client.RoleMember || got.Here {
			t.Errorf("the combined mentions are %+v", got)
		}

		// A webhook that is deleted while its posts wait sends none of them.
		var waiting sync.WaitGroup
		waiting.Go(func() { d.Posts("404 no_service", hook.Path, `{"text":"too late"}`) })
		time.Sleep(100 * time.Millisecond)
		deleteWebhook(t, ann, "ops", hook.ID, true)
		waiting.Wait()
	})
}

func TestWebhookTellsRoomOfRefusedPosts(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann := w.SignInDesk(0), w.DialForTest("ann", 0)
		hook := newWebhook(t, ann, "ops")
		postAtOnce(d, hook.Path, 100, func(int) string { return "small" })

		// No two of these fit into one message.
		large := func(i int) string { return fmt.Sprintf("log-%02d ", i) + strings.Repeat("x", 20<<10) }
		accepted := postAtOnce(d, hook.Path, 20, large)
		texts := textsOf(w.Events(ann, "ops"))
		posted, notices := strings.Count(texts, "log-"), strings.Count(texts, rateNotice)
		if len(accepted) == 20 || posted != len(accepted) || notices != 1 {
			t.Errorf("%d of 20 posts were accepted; the room has %d, and %d notices", len(accepted), posted, notices)
		}

		// A filter's objection to one post is not the answer to the others in its batch.
		time.Sleep(2 * time.Minute)
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		postAtOnce(d, hook.Path, 100, func(int) string { return "small" })
		accepted = postAtOnce(d, hook.Path, 20, func(i int) string { return []string{"darn", "fine"}[i%2] })
		if posted = strings.Count(textsOf(w.Events(ann, "ops")), "fine"); posted != 10 || len(accepted) != 10 {
			t.Errorf("of 10 harmless posts, %d were accepted and %d posted", len(accepted), posted)
		}
	})
}

func TestMattermostWebhook(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, ann := w.SignInDesk(0), w.DialForTest("ann", 0)
		check := func(hook admin.IncomingWebhook, want string) {
			t.Helper()
			d.Posts("200", hook.Path, `{"text":"@ann @all *now*"}`)
			events := w.Events(ann, "ops")
			last := events[len(events)-1]
			got := last.Content
			if last.Detail != nil {
				got = fmt.Sprint(got, " ", last.Detail.Mentions, " ", last.Detail.Everyone == client.RoleMember)
			}
			if got != want {
				t.Errorf("a webhook of format %q posted %q, want %q", hook.Format, got, want)
			}
		}
		check(newWebhook(t, ann, "ops"), "@ann @all **now**")

		args := admin.CreateIncomingWebhookArgs{Room: "ops", Name: "CI", Format: admin.WebhookMattermost}
		hook, err := admin.CreateIncomingWebhook.Call(t.Context(), ann, args)
		ok(t, err)
		check(hook, "@ann @channel *now* [ann] true")

		args = admin.CreateIncomingWebhookArgs{Room: "ops", Replace: hook.ID}
		hook, err = admin.CreateIncomingWebhook.Call(t.Context(), ann, args)
		ok(t, err)
		check(hook, "@ann @channel *now* [ann] true")

		_, err = w.AskAs(relay.Peer{App: "demo", User: "ann"}, "rooms.webhooks.create", "ops", "CI", "", "", "teams")
		if wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("an unknown format: %v", err)
		}
	})
}
