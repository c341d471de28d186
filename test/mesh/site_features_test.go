package mesh_test

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/room"
)

// Every kind of state is created and read across a site's uplink, in both directions, without a refusal.
func TestSiteAppsKeepEveryFeature(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		home   string
		caller int
	}{"rooms in the cloud": {"fra", 1}, "rooms at the site": {"plant", 0}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logs syncBuffer
				w := prepareStateWorld(t, "fra")
				w.log = slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug})
				w.startAll()
				defer w.close()
				defer func() {
					for _, line := range regexp.MustCompile(`.*(request of a site|not trusted|invalid answer).*`).FindAllString(logs.take(), 10) {
						t.Error(line)
					}
				}()
				w.addSite("plant", 1, "demo")
				w.vars["ttl"], w.vars["trace"] = "0", strings.Repeat("ab", 16)
				w.call("SetRule", `{"app":"demo","rule":{"pattern":"*","homes":[%q]}}`, c.home)
				time.Sleep(5 * time.Second)
				w.fillApp()
				w.callThrough(c.caller)
				w.fillFeatures()
				w.fillUsers()
				w.fillRooms()
				w.fillMessages()
				w.fillCopies()
				time.Sleep(time.Minute) // for inboxes, webhooks, push and usage
				w.readAcrossUplink(c.caller == 0)
				w.callThrough(0)
				_, err := erase.User(t.Context(), operating{w.world}, "demo", "mira")
				ok(t, err)
				if c.caller == 0 {
					w.useOtherAppDuringCut()
				}
			})
		})
	}
}

func (w *stateWorld) callThrough(node int) {
	w.api.http.CloseIdleConnections()
	w.api = w.backend(w.key, server, node)
}

// readAcrossUplink makes every read. Those of operators work only in the cloud.
func (w *stateWorld) readAcrossUplink(inCloud bool) {
	found := sightings{}
	for key, response := range w.readAll() {
		if strings.HasPrefix(response, failedRead) && (inCloud || !strings.Contains(response, "unauthenticated") || strings.Contains(key, `"user"`)) {
			w.t.Errorf("%s: %s", key, response)
		}
		found.scan(key, response)
	}
	for marker, read := range map[string]string{
		"msg.edit": "SearchMessages", "msg.stream": "ReadStream", "msg.file": "download", "msg.preview": "ListConversations", "user.name": "ListUsers",
		"msg.failure": "ListFunctionFailures", "msg.content": "ListFunctionLogs", "msg.noted": "CallFunction", "app.document": "SearchKnowledge",
	} {
		if !strings.Contains(strings.Join(found[marker], " "), read) {
			w.t.Errorf("%s is not in %s, but only in %q", marker, read, found[marker])
		}
	}
	if w.hooked.take() == "" || len(w.providers.All()) == 0 {
		w.t.Error("the webhook or the push provider was not called")
	}
}

// useOtherAppDuringCut makes the requests that visit all groups or nodes, for an app that the site does not have.
func (w *stateWorld) useOtherAppDuringCut() {
	app := w.call("CreateApp", `{"app":"bank"}`)
	w.key = edge.Key{ID: app["keyId"], App: "bank", Secret: []byte(app["secret"])}
	w.cutSite("plant")
	w.call("UpdateProfile", `{"user":"ann","name":"Ann"}`)
	w.call("ListUsers", `{}`)
	w.call("SearchMessages", `{"query":"gold"}`)
	if problems := w.call("ListUnusedFiles", `{"app":"bank"}`)["problems"]; strings.Contains(problems, "plant") {
		w.t.Errorf("listing files: %s", problems)
	}
	_, err := erase.User(w.t.Context(), operating{w.world}, "bank", "ann")
	ok(w.t, err)
}

func TestAppKeepsItsFeaturesBesideALimitedSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := prepareStateWorld(t, "fra")
		w.startAll()
		defer w.close()
		w.addLimitedSite("plant")
		w.fillApp()
		w.fillFeatures()
		w.call("SetUserHomes", `{"users":["pia"],"home":"plant"}`)
		time.Sleep(10 * time.Second)
		pia := w.sessionAtBox(w.keyAt(viaBox), "pia")
		for _, name := range []string{"plant/line", "lobby"} {
			_, err := pia.Room(name).Send(t.Context(), "darn gasket")
			ok(t, err)
		}
		time.Sleep(10 * time.Second)
		if got := w.hooked.take(); !strings.Contains(got, "gasket") || strings.Contains(got, "darn") || strings.Contains(got, "plant/line") {
			t.Errorf("the webhook got %s; want only the filtered message in the lobby", got)
		}
		_, err := erase.User(t.Context(), operating{w.world}, "demo", "pia")
		ok(t, err)
		if got := w.first().ContentsOf(t, room.ID{App: "demo", Room: "plant/line"}); len(got) > 0 {
			t.Errorf("after the erasure, the site's room has %q", got)
		}
	})
}
