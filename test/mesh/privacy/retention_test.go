package privacy_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Messages are retained as the app or room specifies; a hold retains all of them.
func TestWhatIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t, simcluster.FastScans)
		w.ActAs = "*" // a server has all permissions
		server := w.Dial("server", 0)
		short := directory.AppSettings{App: "demo", Settings: directory.Settings{KeepS: 90}}
		ok(t, w.First().Change(t.Context(), "short", directory.Change{SetApp: short}))
		rooms := map[string]string{"~fra/usual": "", "~fra/held": "hold", "~fra/long": "keep_s"}
		for name, setting := range rooms {
			simcluster.Say(t, server, client.Message{Room: name, Content: "first"})
			if setting != "" {
				simcluster.Say(t, server, client.Message{Room: name, Kind: client.KindSet, Content: "270", Detail: &client.Detail{Key: setting}})
			}
		}
		there := func(name string) (texts int) {
			t.Helper()
			page, err := server.Messages(t.Context(), name, client.Range{}, client.Linearizable())
			ok(t, err)
			for _, e := range page.Events {
				if e.Kind == client.KindMessage {
					texts++
				}
			}
			if page.Cut > 0 != ((texts < 2 || name == "~fra/few") && name != "~fra/held") {
				t.Errorf("%s has %d texts, and is cut at %d", name, texts, page.Cut)
			}
			return texts
		}
		simcluster.Say(t, server, client.Message{Room: client.DirectRoom("bob", "server"), Content: "hello"})
		for range 5 {
			simcluster.Say(t, server, client.Message{Room: "~fra/few", Content: "one of many"})
		}
		simcluster.Say(t, server, client.Message{Room: "~fra/few", Kind: client.KindSet, Content: "2", Detail: &client.Detail{Key: "keep_messages"}})
		simcluster.Say(t, server, client.Message{Room: "~fra/short", Content: "gone soon", Detail: &client.Detail{TTL: 10 * time.Second}})
		time.Sleep(15 * time.Second)
		page, err := server.History(t.Context(), "~fra/short", 0, 1)
		if ok(t, err); !page.Events[0].Removed || page.Events[0].Content != "" {
			t.Errorf("what was to last 10 s is %+v", page.Events[0])
		}
		time.Sleep(72 * time.Second)
		if n := there("~fra/few"); n != 2 {
			t.Errorf("of the messages of which two are kept there are %d", n)
		}
		for name := range rooms {
			simcluster.Say(t, server, client.Message{Room: name, Content: "second"})
			if n := there(name); n != 2 {
				t.Errorf("after 72 s %s has %d texts", name, n)
			}
		}
		for _, at := range []struct {
			after             time.Duration
			usual, held, long int
		}{{78 * time.Second, 1, 2, 2}, {90 * time.Second, 0, 2, 2}, {180 * time.Second, 0, 2, 0}} {
			time.Sleep(at.after)
			if usual, held, long := there("~fra/usual"), there("~fra/held"), there("~fra/long"); usual != at.usual || held != at.held || long != at.long {
				t.Errorf("after %v more there are %d, %d and %d texts, not %+v", at.after, usual, held, long, at)
			}
		}
		if is, want := simcluster.Conversations(t, server, "bob"), client.DirectRoom("bob", "server")+`: "", 0 unread, 0 for them`; is != want {
			t.Errorf("bob has %s, and should have %s", is, want)
		}
		_ = server.Close()
		w.StopAll()
	})
}
