package access_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

func TestTeamDomain(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d := w.SignInDesk(0)
		opens := func(host, want string) {
			t.Helper()
			r, err := http.NewRequest(http.MethodGet, d.API.URL+"/?room=a", nil)
			ok(t, err)
			r.Host = host
			response, err := d.API.HTTP.Transport.RoundTrip(r)
			ok(t, err)
			defer response.Body.Close()
			d.Matching(want, fmt.Sprint(response.StatusCode, " ", response.Header.Get("Location")))
		}
		// expectPush asks for the key as a user does, and checks the subject; "" = Web Push is off.
		expectPush := func(app, want string) (key string) {
			t.Helper()
			key, err := w.AskAs(relay.Peer{App: app, User: "ann"}, admin.PushKey.Name)
			ok(t, err)
			got := ""
			if info := simcluster.OperateFirst(w, admin.PushConfig, admin.PushConfigArgs{App: app}).WebPush; info != nil {
				got = info.Subject
				d.Matching(".*"+info.PublicKey, key)
			}
			if got != want {
				t.Errorf("the subject of %s is %q, want %q", app, got, want)
			}
			return key
		}
		opens("any.test", `302 /chat/demo/\?room=a`)
		expectPush("demo", "")
		w.ConsoleOperate("apps.set", "1", "other", "chat_page=yes", "team_domain=chat.example.com")
		w.ConsoleOperate("apps.set", "2", "demo", "team_domain=localhost")
		opens("any.test", "404")
		opens("chat.example.com:7400", "302 /chat/other/")
		expectPush("demo", "https://github.com/starling-im/starling")
		if first := expectPush("other", "https://chat.example.com"); first != expectPush("other", "https://chat.example.com") {
			t.Error("the key has changed")
		}
		simcluster.OperateFirst(w, admin.ConfigurePush, admin.ConfigurePushArgs{App: "other", Change: admin.PushChange{Remove: []string{"webpush"}}})
		expectPush("other", "")
	})
}

func TestTeamPushTurnedOffBeforeItsFirstUse(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		w.ConsoleOperate("apps.set", "1", "demo", "team_domain=chat.example.com")
		simcluster.OperateFirst(w, admin.ConfigurePush, admin.ConfigurePushArgs{App: "demo", Change: admin.PushChange{Remove: []string{"webpush"}}})
		_, err := w.AskAs(relay.Peer{App: "demo", User: "ann"}, admin.PushKey.Name)
		ok(t, err)
		if info := simcluster.OperateFirst(w, admin.PushConfig, admin.PushConfigArgs{App: "demo"}); info.WebPush != nil {
			t.Error("a client's request for the key has turned Web Push on")
		}
	})
}
