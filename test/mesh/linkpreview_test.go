package mesh_test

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
	"github.com/starling-im/starling/wire"
)

const newsLink = "https://news.test/story"

// serveNews answers the nodes' outbound requests, and counts them. The page /silent never answers.
func (w *world) serveNews() *atomic.Int64 {
	fetches := new(atomic.Int64)
	w.before = func(n *nodeSetup) {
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
func (w *world) expectPreview(c *client.Client, args admin.LinkPreviewArgs, want string) {
	w.t.Helper()
	info, err := admin.LinkPreview.Call(w.t.Context(), c, args)
	got := info.Title + wire.Code(err)
	if info.Disabled {
		got += "disabled"
	}
	if got != want {
		w.t.Errorf("preview of %+v: got %+v, %v; want %q", args, info, err, want)
	}
}

func (w *world) sendLink(c *client.Client, link string, d client.Detail) admin.LinkPreviewArgs {
	ack, err := c.Publish(w.t.Context(), client.Message{Room: "team", Content: "See " + link + ".", Detail: &d})
	ok(w.t, err)
	return admin.LinkPreviewArgs{Room: "team", Seq: ack.Seq, Link: link, Thread: d.Thread}
}

func TestLinkPreviewEndsWithMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		w.serveNews()
		w.startAll()
		w.awaitProfiles()
		w.setProfileSetting("link_previews=yes")
		alice, bob, carol := w.dial("alice", 0), w.dial("bob", 1), w.dial("carol", 1)
		defer closeAll(alice, bob, carol)
		do := func(m client.Message, d client.Detail) {
			m.Room, m.Detail = "team", &d
			say(t, alice, m)
		}
		say(t, alice, client.Message{Room: "team", Kind: client.KindCreate, Access: client.AccessGroup})
		root := w.sendLink(alice, newsLink, client.Detail{})
		w.expectPreview(bob, root, wire.CodeNotFound)
		for user, c := range map[string]*client.Client{"bob": bob, "carol": carol} {
			do(client.Message{Kind: client.KindInvite}, client.Detail{Subject: user})
			say(t, c, client.Message{Room: "team", Kind: client.KindJoin})
		}
		endsWith := func(args admin.LinkPreviewArgs, end func(seq uint64)) {
			t.Helper()
			w.expectPreview(bob, args, "Headline")
			end(args.Seq)
			time.Sleep(time.Second)
			w.expectPreview(bob, args, wire.CodeNotFound)
		}
		endsWith(w.sendLink(alice, newsLink, client.Detail{Thread: root.Seq}), func(seq uint64) {
			do(client.Message{Kind: client.KindRecall}, client.Detail{Target: seq})
		})
		endsWith(w.sendLink(alice, newsLink, client.Detail{}), func(seq uint64) {
			do(client.Message{Kind: client.KindEdit, Content: newsLink + "/2"}, client.Detail{Target: seq})
			w.expectPreview(bob, admin.LinkPreviewArgs{Room: "team", Seq: seq, Link: newsLink + "/2"}, "Headline")
		})
		endsWith(w.sendLink(alice, newsLink, client.Detail{TTL: 10 * time.Second}), func(uint64) { time.Sleep(10 * time.Second) })
		endsWith(w.sendLink(carol, newsLink, client.Detail{}), func(uint64) {
			_, err := erase.Said(t.Context(), operating{w}, "demo", "carol")
			ok(t, err)
		})
		w.moveDemoRoom("team", "fra")
		w.moveDemoRoom("team", "iad")
		endsWith(root, func(uint64) { do(client.Message{Kind: client.KindKick}, client.Detail{Subject: "bob"}) })
		if where := w.found("Headline"); len(where) > 0 {
			t.Errorf("the preview is stored in %v", where)
		}
		w.stopAll()
	})
}

// Only a reader in an app with previews causes a fetch, once per node, and not at a site.
func TestLinkPreviewFetches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		fetches := w.serveNews()
		box := w.startPlant(1)[0]
		alice, pia := w.dial("alice", 0), w.dial("pia", w.peerIndex(box))
		defer closeAll(alice, pia)
		story := w.sendLink(alice, newsLink, client.Detail{})
		w.expectPreview(alice, story, "disabled")
		w.setProfileSetting("link_previews=yes")
		silent := w.sendLink(alice, "https://news.test/silent", client.Detail{})
		time.Sleep(time.Minute)
		w.expectPreview(pia, story, "disabled")
		w.expectPreview(alice, admin.LinkPreviewArgs{Room: "team", Seq: story.Seq, Link: silent.Link}, wire.CodeNotFound)
		w.expectPreview(alice, admin.LinkPreviewArgs{Room: "team", Link: newsLink}, wire.CodeBadRequest)
		if n := fetches.Load(); n != 0 {
			t.Errorf("%d fetches, want none", n)
		}
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() { w.expectPreview(alice, silent, "") })
			w.expectPreview(alice, story, "Headline")
		}
		if readers.Wait(); fetches.Load() != 2 {
			t.Errorf("%d fetches, want one for each of two links", fetches.Load())
		}
		w.setProfileSetting("link_previews=no")
		w.expectPreview(alice, story, "disabled")
		w.stopAll()
	})
}

func TestLinkPreviewNeedsLevel4(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.maxFeatureLevel = 3
		w.startAll()
		_, err := w.first().Operate(t.Context(), "apps.set", "1", "demo", "link_previews=yes")
		if err == nil || !strings.Contains(err.Error(), "feature level 4") {
			t.Errorf("got %v, want a refusal that names the level", err)
		}
		w.stopAll()
	})
}

// The networks that an operator has opened for webhooks stay closed to users' links.
func TestLinkPreviewIgnoresHookNetworks(t *testing.T) {
	t.Parallel()
	private := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the private server got a request") }))
	defer private.Close()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.before = func(n *nodeSetup) {
			n.Config.HookNetworks = []string{"127.0.0.1/32"}
			n.Env.Transport = egress.Allow(private.Listener) // so that only the address rules protect it
		}
		w.startAll()
		w.awaitProfiles()
		w.setProfileSetting("link_previews=yes")
		alice := w.dialForTest("alice", 0)
		w.expectPreview(alice, w.sendLink(alice, private.URL, client.Detail{}), "")
		w.stopAll()
	})
}
