package messaging_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/egress"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

const newsLink = "https://news.test/story"

// serveNews answers the nodes' outbound requests, and counts them. The page /silent never answers.
func serveNews(w *simcluster.World) *atomic.Int64 {
	fetches := new(atomic.Int64)
	w.Before = func(n *simcluster.NodeSetup) {
		n.Env.Transport = llmtest.Transport(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if fetches.Add(1); r.URL.Path == "/silent" {
				<-r.Context().Done()
				return
			}
			w.Header().Set("Content-Type", "text/html")
			fmt.Fprint(w, "<title>Headline</title>")
		}))
	}
	return fetches
}

// expectPreview checks the outcome of a request: a title, an error code or "disabled".
func expectPreview(w *simcluster.World, c *client.Client, args admin.LinkPreviewArgs, want string) {
	w.T.Helper()
	info, err := admin.LinkPreview.Call(w.T.Context(), c, args)
	got := info.Title + wire.Code(err)
	if info.Disabled {
		got += "disabled"
	}
	if got != want {
		w.T.Errorf("preview of %+v: got %+v, %v; want %q", args, info, err, want)
	}
}

func sendLink(w *simcluster.World, c *client.Client, link string, d client.Detail) admin.LinkPreviewArgs {
	ack, err := c.Publish(w.T.Context(), client.Message{Room: "team", Content: "See " + link + ".", Detail: &d})
	ok(w.T, err)
	return admin.LinkPreviewArgs{Room: "team", Seq: ack.Seq, Link: link, Thread: d.Thread}
}

func TestLinkPreviewEndsWithMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		serveNews(w)
		w.StartAll()
		w.AwaitProfiles()
		w.SetProfileSetting("link_previews=yes")
		alice, bob, carol := w.Dial("alice", 0), w.Dial("bob", 1), w.Dial("carol", 1)
		defer simcluster.CloseAll(alice, bob, carol)
		do := func(m client.Message, d client.Detail) {
			m.Room, m.Detail = "team", &d
			simcluster.Say(t, alice, m)
		}
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindCreate, Access: client.AccessGroup})
		root := sendLink(w, alice, newsLink, client.Detail{})
		expectPreview(w, bob, root, wire.CodeNotFound)
		for user, c := range map[string]*client.Client{"bob": bob, "carol": carol} {
			do(client.Message{Kind: client.KindInvite}, client.Detail{Subject: user})
			simcluster.Say(t, c, client.Message{Room: "team", Kind: client.KindJoin})
		}
		endsWith := func(args admin.LinkPreviewArgs, end func(seq uint64)) {
			t.Helper()
			expectPreview(w, bob, args, "Headline")
			end(args.Seq)
			time.Sleep(time.Second)
			expectPreview(w, bob, args, wire.CodeNotFound)
		}
		endsWith(sendLink(w, alice, newsLink, client.Detail{Thread: root.Seq}), func(seq uint64) {
			do(client.Message{Kind: client.KindRecall}, client.Detail{Target: seq})
		})
		endsWith(sendLink(w, alice, newsLink, client.Detail{}), func(seq uint64) {
			do(client.Message{Kind: client.KindEdit, Content: newsLink + "/2"}, client.Detail{Target: seq})
			expectPreview(w, bob, admin.LinkPreviewArgs{Room: "team", Seq: seq, Link: newsLink + "/2"}, "Headline")
		})
		endsWith(sendLink(w, alice, newsLink, client.Detail{TTL: 10 * time.Second}), func(uint64) { time.Sleep(10 * time.Second) })
		endsWith(sendLink(w, carol, newsLink, client.Detail{}), func(uint64) {
			_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "carol")
			ok(t, err)
		})
		w.MoveDemoRoom("team", "fra")
		w.MoveDemoRoom("team", "iad")
		endsWith(root, func(uint64) { do(client.Message{Kind: client.KindKick}, client.Detail{Subject: "bob"}) })
		if where := w.Found("Headline"); len(where) > 0 {
			t.Errorf("the preview is stored in %v", where)
		}
		w.StopAll()
	})
}

// Only a reader in an app with previews causes a fetch, once per node, and not at a site.
func TestLinkPreviewFetches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		fetches := serveNews(w)
		box := w.StartPlant(1)[0]
		alice, pia := w.Dial("alice", 0), w.Dial("pia", w.PeerIndex(box))
		defer simcluster.CloseAll(alice, pia)
		story := sendLink(w, alice, newsLink, client.Detail{})
		expectPreview(w, alice, story, "disabled")
		w.SetProfileSetting("link_previews=yes")
		silent := sendLink(w, alice, "https://news.test/silent", client.Detail{})
		time.Sleep(time.Minute)
		expectPreview(w, pia, story, "disabled")
		expectPreview(w, alice, admin.LinkPreviewArgs{Room: "team", Seq: story.Seq, Link: silent.Link}, wire.CodeNotFound)
		expectPreview(w, alice, admin.LinkPreviewArgs{Room: "team", Link: newsLink}, wire.CodeBadRequest)
		if n := fetches.Load(); n != 0 {
			t.Errorf("%d fetches, want none", n)
		}
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() { expectPreview(w, alice, silent, "") })
			expectPreview(w, alice, story, "Headline")
		}
		if readers.Wait(); fetches.Load() != 2 {
			t.Errorf("%d fetches, want one for each of two links", fetches.Load())
		}
		w.SetProfileSetting("link_previews=no")
		expectPreview(w, alice, story, "disabled")
		w.StopAll()
	})
}

func TestLinkPreviewNeedsLevel4(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 3
		w.StartAll()
		_, err := w.First().Operate(t.Context(), "apps.set", "1", "demo", "link_previews=yes")
		if err == nil || !strings.Contains(err.Error(), "feature level 4") {
			t.Errorf("got %v, want a refusal that names the level", err)
		}
		w.StopAll()
	})
}

// The networks that an operator has opened for webhooks stay closed to users' links.
func TestLinkPreviewIgnoresHookNetworks(t *testing.T) {
	t.Parallel()
	private := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the private server got a request") }))
	defer private.Close()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Before = func(n *simcluster.NodeSetup) {
			n.Config.HookNetworks = []string{"127.0.0.1/32"}
			n.Env.Transport = egress.Allow(private.Listener) // so that only the address rules protect it
		}
		w.StartAll()
		w.AwaitProfiles()
		w.SetProfileSetting("link_previews=yes")
		alice := w.DialForTest("alice", 0)
		expectPreview(w, alice, sendLink(w, alice, private.URL, client.Detail{}), "")
		w.StopAll()
	})
}
