package sites_test

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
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
				var logs simcluster.SyncBuffer
				w := simcluster.PrepareStateWorld(t, "fra")
				w.Log = slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug})
				w.StartAll()
				defer w.Close()
				defer func() {
					for _, line := range regexp.MustCompile(`.*(request of a site|not trusted|invalid answer).*`).FindAllString(logs.Take(), 10) {
						t.Error(line)
					}
				}()
				w.AddSite("plant", 1, "demo")
				w.Vars["ttl"], w.Vars["trace"] = "0", strings.Repeat("ab", 16)
				w.Call("SetRule", `{"app":"demo","rule":{"pattern":"*","homes":[%q]}}`, c.home)
				time.Sleep(5 * time.Second)
				w.FillApp()
				callThrough(w, c.caller)
				w.FillFeatures()
				w.FillUsers()
				w.FillRooms()
				w.FillMessages()
				w.FillCopies()
				time.Sleep(time.Minute) // for inboxes, webhooks, push and usage
				readAcrossUplink(w, c.caller == 0)
				callThrough(w, 0)
				_, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "mira")
				ok(t, err)
				if c.caller == 0 {
					useOtherAppDuringCut(w)
				}
			})
		})
	}
}

func callThrough(w *simcluster.StateWorld, node int) {
	w.API.HTTP.CloseIdleConnections()
	w.API = w.Backend(w.Key, simcluster.Server, node)
}

// readAcrossUplink makes every read. Those of operators work only in the cloud.
func readAcrossUplink(w *simcluster.StateWorld, inCloud bool) {
	found := simcluster.Sightings{}
	for key, response := range w.ReadAll() {
		if strings.HasPrefix(response, simcluster.FailedRead) && (inCloud || !strings.Contains(response, "unauthenticated") || strings.Contains(key, `"user"`)) {
			w.T.Errorf("%s: %s", key, response)
		}
		found.Scan(key, response)
	}
	for marker, read := range map[string]string{
		"msg.edit": "SearchMessages", "msg.stream": "ReadStream", "msg.file": "download", "msg.preview": "ListConversations", "user.name": "ListUsers",
		"msg.failure": "ListFunctionFailures", "msg.content": "ListFunctionLogs", "msg.noted": "CallFunction", "app.document": "SearchKnowledge",
	} {
		if !strings.Contains(strings.Join(found[marker], " "), read) {
			w.T.Errorf("%s is not in %s, but only in %q", marker, read, found[marker])
		}
	}
	if w.Hooked.Take() == "" || len(w.Providers.All()) == 0 {
		w.T.Error("the webhook or the push provider was not called")
	}
}

// useOtherAppDuringCut makes the requests that visit all groups or nodes, for an app that the site does not have.
func useOtherAppDuringCut(w *simcluster.StateWorld) {
	app := w.Call("CreateApp", `{"app":"bank"}`)
	w.Key = edge.Key{ID: app["keyId"], App: "bank", Secret: []byte(app["secret"])}
	w.CutSite("plant")
	w.Call("UpdateProfile", `{"user":"ann","name":"Ann"}`)
	w.Call("ListUsers", `{}`)
	w.Call("SearchMessages", `{"query":"gold"}`)
	if problems := w.Call("ListUnusedFiles", `{"app":"bank"}`)["problems"]; strings.Contains(problems, "plant") {
		w.T.Errorf("listing files: %s", problems)
	}
	_, err := erase.User(w.T.Context(), simcluster.Operating{World: w.World}, "bank", "ann")
	ok(w.T, err)
}

func TestAppKeepsItsFeaturesBesideALimitedSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra")
		w.StartAll()
		defer w.Close()
		w.AddLimitedSite("plant")
		w.FillApp()
		w.FillFeatures()
		w.Call("SetUserHomes", `{"users":["pia"],"home":"plant"}`)
		time.Sleep(10 * time.Second)
		pia := w.SessionAtBox(w.KeyAt(simcluster.ViaBox), "pia")
		for _, name := range []string{"plant/line", "lobby"} {
			_, err := pia.Room(name).Send(t.Context(), "darn gasket")
			ok(t, err)
		}
		time.Sleep(10 * time.Second)
		if got := w.Hooked.Take(); !strings.Contains(got, "gasket") || strings.Contains(got, "darn") || strings.Contains(got, "plant/line") {
			t.Errorf("the webhook got %s; want only the filtered message in the lobby", got)
		}
		_, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "pia")
		ok(t, err)
		if got := w.First().ContentsOf(t, room.ID{App: "demo", Room: "plant/line"}); len(got) > 0 {
			t.Errorf("after the erasure, the site's room has %q", got)
		}
	})
}
