package bots_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	examples "github.com/starling-im/starling/examples/functions"
	"github.com/starling-im/starling/internal/feature/function/inbound"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// expectResponse posts to a function of the demo app through a node, and retries as a webhook's sender
// does. want is the beginning of "STATUS BODY", after "replayed " for the response to a duplicate.
func expectResponse(w *simcluster.FunctionWorld, node int, path, body, want string, headers ...string) {
	w.T.Helper()
	for start := time.Now(); ; time.Sleep(2 * time.Second) {
		response, text := w.Over(node, http.MethodPost, "/functions/demo/"+path, strings.NewReader(body), headers...)
		got := fmt.Sprint(response.StatusCode, " ", text)
		if response.Header.Get("Idempotent-Replayed") != "" {
			got = "replayed " + got
		}
		if strings.HasPrefix(got, want) {
			return
		}
		if response.StatusCode != http.StatusServiceUnavailable || time.Since(start) > time.Minute {
			w.T.Errorf("%s: got %.200q, want %.200q; the log:\n%s", path, got, want, w.FunctionLog(""))
			return
		}
	}
}

// The example posts each delivery once, although it arrives again after its leader was killed or cut
// off, or its room has moved.
func TestGitHubExamplePostsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		source, err := examples.Files.ReadFile("github.ts")
		ok(t, err)
		w.DeploySpec("demo", "github", admin.FunctionSpec{
			Filename: "github.ts", Source: source, Rooms: []string{"lobby"},
			Secrets: map[string]string{"WEBHOOK_SECRET": "right"},
		})
		alice := w.User("alice", 0, 1, 2)
		w.Post(alice, client.Message{Room: "lobby", Content: "hello"})
		var posts []string
		for _, fault := range []string{"kill", "cut", "move"} {
			leader, node := leaderOf(w.BotWorld, "lobby"), 0
			if w.Peers[0].ID == leader {
				node = 1
			}
			deliver := func(secret, want string) {
				body := fmt.Sprintf(`{"ref": "refs/heads/%s", "commits": [{}], "pusher": {"name": "zoë"}, "repository": {"full_name": "a/b"}}`, fault)
				mac := hmac.New(sha256.New, []byte(secret))
				mac.Write([]byte(body))
				expectResponse(w, node, "github/lobby", body, want, "X-GitHub-Event", "push", "X-GitHub-Delivery", fault, "X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
			}
			deliver("wrong", "401") // does not use up the key
			deliver("right", "200 posted")
			repair := botFaults[fault](w.BotWorld, "lobby", leader)
			deliver("right", "replayed 200 posted")
			deliver("wrong", "401") // does not get the stored response
			repair()
			time.Sleep(15 * time.Second)
			posts = append(posts, "zoë pushed 1 commit to "+fault+" of a/b")
		}
		w.ExpectFunctionMessages(alice, "lobby", posts...)
	})
}

const receivingFunction = `export default {
  async fetch(request, ctx) {
    const query = new URL(request.url).searchParams
    if (query.has('key')) ctx.setIdempotencyKey(query.get('key'))
    const n = ((await ctx.state.get('n')) ?? 0) + 1
    await ctx.state.set('n', n)
    await ctx.send('request ' + n)
    if (query.has('late')) ctx.setIdempotencyKey('late')
    return new Response(query.has('echo') ? await request.bytes() : 'n=' + n, { status: query.get('status') ?? 200 })
  },
}`

// GitHub waits 10 s for a response, and does not repeat a delivery.
func TestFunctionRequestWaitsThroughAFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		deployReceiver(w, receivingFunction, "lobby")
		alice := w.User("alice", 0, 1, 2)
		w.Post(alice, client.Message{Room: "lobby", Content: "hello"})
		leader, node := leaderOf(w.BotWorld, "lobby"), 0
		if w.Peers[0].ID == leader {
			node = 1
		}
		botFaults["cut"](w.BotWorld, "lobby", leader)
		start := time.Now()
		response, text := w.Over(node, http.MethodPost, "/functions/demo/f/lobby", nil)
		if response.StatusCode != http.StatusOK || text != "n=1" || time.Since(start) > 10*time.Second {
			t.Errorf("got %d %s after %v", response.StatusCode, text, time.Since(start))
		}
		w.Net.Heal()
		w.ExpectFunctionMessages(alice, "lobby", "request 1")
	})
}

func TestFunctionRequestRules(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra")
		defer w.Close()
		direct, largest := client.DirectRoom("alice", "bob"), strings.Repeat("\x00\xff", inbound.MaxBodyBytes/2)
		w.DeploySpec("demo", "f", admin.FunctionSpec{Source: []byte(receivingFunction), Rooms: []string{"ci/", direct}})
		w.Deploy("helper", `export function fetch() {}; export function onCall() {}`)
		alice := w.User("alice", 0)
		for _, name := range []string{"ci/a", "ci/b", "other", direct} {
			w.Post(alice, client.Message{Room: name, Content: "hello"})
		}
		for _, c := range [][4]string{ // path, key, body, response
			{"f/ci/a", "", "", "200 n=1"}, {"f/ci/a", "", "", "200 n=2"},
			{"f/ci/a?status=422", "k", "x", "422"}, {"f/ci/a?status=302", "k", "x", "500"},
			{"f/ci/a?late", "k", "x", `500 {"code":"rejected","message":"function \"f\" failed: its log has the error"}`},
			{"f/ci/a", "k", "x", "200 n=3"}, {"f/ci/a", "k", "x", "replayed 200 n=3"}, {"f/ci/a", "k", "y", "409"},
			{"f/ci/a?key=k", "1", "x", "200 n=4"}, {"f/ci/a?key=k", "2", "y", "replayed 200 n=4"},
			{"f/ci/b?echo", "k", largest, "200 " + largest}, {"f/ci/b?echo", "k", largest, "replayed 200 " + largest},
		} {
			expectResponse(w, 0, c[0], c[2], c[3], "Idempotency-Key", c[1])
		}
		w.ExpectFunctionMessages(alice, "ci/a", "request 1", "request 2", "request 3", "request 4")
		server := w.AsServer()
		w.Post(server, client.Message{Room: "ci/b", Kind: client.KindDelete})
		ok(t, server.Close())
		const notFound = `404 {"code":"not_found","message":"no function receives`
		for _, path := range []string{"f/", "f/ci/none", "f/ci/b", "f/other", "f/" + direct, "f/ci/%ff", "helper/ci/a", "none/ci/a"} {
			expectResponse(w, 0, path, "", notFound)
		}

		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		_, err = archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		ok(t, err)
		expectResponse(w, 0, "f/ci/a", "x", "replayed 200 n=3", "Idempotency-Key", "k")
		ok(t, erase.AppOrdered(t.Context(), simcluster.Operating{World: w.World}, "demo"))
		expectResponse(w, 0, "f/ci/a", "", notFound)
	})
}

// One address gets a quarter of the app's quota, and leaves the rest to other senders.
func TestFunctionRequestsCountByAddress(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		_, err := w.Hook("apps.set", "quota", "demo", admin.QuotaFunctionCalls+"=8")
		ok(t, err)
		deployReceiver(w, receivingFunction, "lobby")
		w.Post(w.User("alice", 0), client.Message{Room: "lobby", Content: "hello"})
		expectResponse(w, 0, "f/lobby", "", "200 n=1")
		stranger := w.Backend(w.Key, simcluster.Server, 0) // it keeps its address, and its token is ignored
		defer stranger.HTTP.CloseIdleConnections()
		for i, want := range []int{401, 401, 429, 429, 429, 429, 429, 429} {
			time.Sleep(time.Second)
			response, err := stranger.HTTP.Get(stranger.URL + "/functions/demo/f/lobby?status=401")
			ok(t, err)
			ok(t, response.Body.Close())
			if response.StatusCode != want {
				t.Errorf("request %d has the status %d, want %d", i, response.StatusCode, want)
			}
		}
		expectResponse(w, 0, "f/lobby", "", "200 n=2")
	})
}

func TestFunctionRequestsAtACutSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra")
		defer w.Close()
		w.AddSite("plant", 1, "demo")
		deployReceiver(w, receivingFunction, "~plant/")
		w.Post(w.User("alice", 0), client.Message{Room: "~plant/line", Content: "hello"})
		expectResponse(w, 0, "f/~plant/line", "", "200 n=1", "Webhook-Id", "1")
		w.CutSite("plant")
		expectResponse(w, 0, "f/~plant/line", "", "503", "Webhook-Id", "2")
		expectResponse(w, 1, "f/~plant/line", "", "replayed 200 n=1", "Webhook-Id", "1")
		expectResponse(w, 1, "f/~plant/line", "", "200 n=2", "Webhook-Id", "2")
	})
}

// last_live works at both levels, but only level 3 stores anything new or accepts the trigger fetch.
func TestFunctionRollbackToLastLive(t *testing.T) {
	t.Parallel()
	for _, level := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := simcluster.PrepareFunctionWorld(t, "fra")
			w.MaxFeatureLevel = level
			w.StartAll()
			defer w.Close()
			b := w.Backend(w.Key, simcluster.Server, 0)
			functions, request := apiv1.NewFunctionServiceClient(b.HTTP, b.URL), &apiv1.RollbackFunctionRequest{Name: "f", LastLive: true}
			w.Deploy("f", `export const onCall = () => 1`)
			for version := 2; version <= 4; version++ {
				w.Deploy("f", fmt.Sprint(`export const onCall = () => `, version))
				time.Sleep(time.Second)
				if f, err := functions.RollbackFunction(t.Context(), request); err != nil || f.Version != 1 || f.Versions[0].RolledBack != (level == 3) {
					t.Errorf("level %d, from version %d: %v, %v", level, version, f, err)
				}
			}
			_, err := functions.RollbackFunction(t.Context(), request)
			simcluster.Refuses(t, "a rollback of the first version", err, "not_found/not_found")
			receiver := &apiv1.DeployFunctionRequest{Name: "f", Source: receivingFunction, Rooms: []string{"lobby"}}
			_, err = functions.DeployFunction(t.Context(), receiver)
			if (err == nil) != (level == 3) || err != nil && !strings.Contains(err.Error(), "level 3") {
				t.Errorf("level %d, deploying fetch: %v", level, err)
			}
		})
	}
}
