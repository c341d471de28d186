package access_test

import (
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Tokens, valid or not, never appear in the log; nor do resume tokens or keys.
func TestTokensAreNotLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := new(simcluster.Words)
		w := simcluster.NewWorld(t, "fra")
		w.Log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})
		w.Start("fra-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "the mesh is up"})
		ok(t, alice.Close())
		n := w.Nodes["fra-1"].Node
		good, stale := simcluster.TokenFor(t, w.Key, time.Hour), simcluster.TokenFor(t, w.Key, -time.Hour)
		wrong := w.Key
		wrong.Secret = []byte(strings.Repeat("x", 32))
		forged := simcluster.TokenFor(t, wrong, time.Hour)
		secrets := []string{good, stale, forged, good + "x", base64.StdEncoding.EncodeToString(w.Key.Secret)}
		for _, token := range []string{stale, forged, good + "x"} {
			if code, _ := w.Refusal(simcluster.Hello(token)); code == "" {
				t.Error("a bad token lets in")
			}
		}
		a := w.Asker(&wire.Hello{Token: good})
		resume := a.Welcome.ResumeToken
		a.Ask(&wire.Frame{Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: forged}}})
		a.Ask(&wire.Frame{Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: good}}})
		b := w.Asker(&wire.Hello{Resume: resume})
		secrets = append(secrets, resume, b.Welcome.ResumeToken)
		for _, q := range [][]string{{"apps.keys.put", "1", "demo", "bot"}, {"join.tokens.create", "2", "fra", "60"}, {"apps.token", "demo"}} {
			answer, err := n.Operate(t.Context(), q[0], q[1:]...)
			ok(t, err)
			var made struct{ Secret, Token string }
			_ = json.Unmarshal([]byte(strings.Trim(string(answer), "[]")), &made)
			secrets = append(secrets, made.Secret+made.Token)
		}
		app, err := n.Operate(t.Context(), "apps.copy")
		ok(t, err)
		_, err = n.Operate(t.Context(), "apps.adopt", "3", strings.Trim(string(app), "[]"))
		ok(t, err)
		for range 3 { // retry until it is done
			_, err = n.Operate(t.Context(), "placement.settle")
			ok(t, err)
		}
		_ = a.Conn.CloseWithError(0, "")
		_ = b.Conn.CloseWithError(0, "")
		time.Sleep(time.Second)
		text := log.String()
		for _, s := range secrets {
			for part := range strings.SplitSeq(s, ".") {
				if len(part) < 20 {
					t.Fatalf("%q is no secret", part)
				}
				if i := strings.Index(text, part); i >= 0 && !strings.HasPrefix(part, "eyJhbGci") {
					t.Errorf("the log has %q: %.200s", part, text[max(0, i-100):])
				}
			}
		}
		for _, want := range []string{`msg="audit: refused a token"`, "level=DEBUG", `msg="audit: apps.keys.put" node=fra-1 by=op on="1 demo bot" result=done`, `msg="audit: apps.adopt"`, `msg="audit: apps.token"`} {
			if !strings.Contains(text, want) {
				t.Errorf("the log has no %q", want)
			}
		}
		if told := strings.Count(text, "audit: placement.settle"); told != 1 {
			t.Errorf("one act is in the log %d times", told)
		}
		t.Logf("%d lines", strings.Count(text, "\n"))
	})
}
