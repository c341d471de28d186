//go:build e2e

package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// TestTenants sets what an app wants of its people, and gives a server a key that only reads.
func TestTenants(t *testing.T) {
	t.Parallel()
	firstDay := time.Now().UTC().Format(time.DateOnly) // the month may end during the test
	j := judgedMesh(t, "--regions", "fra")
	if got := output(t, j.home, "", "apps", "set", cli.DevApp, "--edit", "15m", "--recall", "forever", "--guests"); !strings.Contains(got, "15m0s   forever   yes") {
		t.Errorf("set are\n%s", got)
	}
	if got := lines[[]starling.AppInfo](t, output(t, j.home, "", "apps", "show", cli.DevApp, "--json"))[0]; len(got) != 1 || got[0].EditS != 900 || got[0].RecallS != 0 || !got[0].Guests {
		t.Errorf("set are %+v", got)
	}
	if got := output(t, j.home, "", "apps", "create", "shop", "--open"); got != "created app shop (home regions: fra)\n" {
		t.Errorf("made is %q", got)
	}
	useNewApp(t, j.home, "shop")
	if got := lines[[]starling.AppInfo](t, output(t, j.home, "", "apps", "quota", "shop", "--sends", "7", "--stored", "9", "--json"))[0]; got[0].Quota.Sends != 7 || got[0].Quota.Stored != 9 {
		t.Errorf("the quota is %+v", got)
	}
	if got := output(t, j.home, "", "apps", "quota", "shop", "--sends", "0"); !strings.Contains(got, "shop   any           any       any          9") {
		t.Errorf("the quotas are\n%s", got)
	}
	made := lines[[]starling.KeyInfo](t, output(t, j.home, "", "apps", "keys", "create", cli.DevApp, "indexer", "--scopes", "read,act_as", "--json"))[0]
	if got := output(t, j.home, "", "apps", "keys", "list", cli.DevApp); len(made) != 1 || strings.Contains(got, made[0].Secret) || !strings.Contains(got, "indexer") {
		t.Fatalf("made %+v, and listed are\n%s", made, got)
	}
	token, err := edge.Mint(edge.Key{ID: "indexer", App: cli.DevApp, Secret: []byte(made[0].Secret)}, edge.Claims{User: "indexer", ActAs: "*", Expires: time.Now().Add(time.Minute)})
	if err != nil {
		t.Fatal(err)
	}
	indexer := j.enterWith(token)
	if _, err := indexer.History(t.Context(), "lobby", 0, 0); err != nil {
		t.Errorf("a key that reads does not: %v", err)
	}
	if _, err := indexer.Publish(t.Context(), client.Message{Room: "lobby", Content: "x"}); wire.Code(err) != wire.CodeForbidden {
		t.Errorf("a key that reads speaks: %v", err)
	}
	some := j.enterWith(strings.TrimSpace(output(t, j.home, "", "token", "alice", "--room", "team/*=read+send", "--room", "news=read")))
	for room, want := range map[string]string{"team/a": "", "news": wire.CodeForbidden, "lobby": wire.CodeForbidden} {
		if _, err := some.Publish(t.Context(), client.Message{Room: room, Content: "x"}); wire.Code(err) != want {
			t.Errorf("a token for certain rooms speaks in %s: %v", room, err)
		}
	}
	output(t, j.home, "", "apps", "keys", "delete", cli.DevApp, "indexer")
	for used := []starling.UsageInfo(nil); len(used) == 0 || used[0].Messages == 0; { // nodes count once a second
		if used = lines[[]starling.UsageInfo](t, output(t, j.home, "", "apps", "usage", cli.DevApp, "--since", firstDay, "--json"))[0]; t.Context().Err() != nil {
			t.Fatalf("used is %+v", used)
		}
	}
	j.missingTakesAsLong()
}

// enterWith connects who has a token.
func (j *judged) enterWith(token string) *client.Client {
	j.t.Helper()
	c, err := j.app.Dial(j.t.Context(), j.context, cli.DialOptions{Addrs: []string{j.Nodes[0].QUIC}, Token: func(context.Context) (string, error) { return token, nil }, Timeout: openWithin})
	if err != nil {
		j.t.Fatal(err)
	}
	j.t.Cleanup(func() { _ = c.Close() })
	return c
}

// missingTakesAsLong measures whether the time of an answer tells a room that is not for who
// asks from one that does not exist. The machine's noise is no fault: it only says so.
func (j *judged) missingTakesAsLong() {
	alice, bob := j.dial(cli.DevApp, "alice", j.Nodes[0].QUIC), j.dial(cli.DevApp, "bob", j.Nodes[0].QUIC)
	if _, err := alice.Create(j.t.Context(), "ours", client.AccessGroup); err != nil {
		j.t.Fatal(err)
	}
	if _, err := alice.Publish(j.t.Context(), client.Message{Room: "ours", Content: "just us"}); err != nil {
		j.t.Fatal(err)
	}
	const each = 200
	for what, ask := range map[string]func(room string) error{
		"History": func(room string) error {
			page, err := bob.History(j.t.Context(), room, 0, 0)
			if err == nil && page.Head > 0 {
				j.t.Errorf("bob reads %+v in %s", page, room)
			}
			return err
		},
		"rooms.show": func(room string) error { _, err := bob.Query(j.t.Context(), "rooms.show", room); return err },
		"react": func(room string) error {
			_, err := bob.Publish(j.t.Context(), client.Message{Room: room, Kind: client.KindReact, Detail: &client.Detail{Target: 1, Key: "+"}})
			return err
		},
	} {
		took, said := map[string][]time.Duration{}, map[string]string{}
		for range each {
			for _, room := range []string{"ours", "none"} {
				began := time.Now()
				err := ask(room)
				took[room] = append(took[room], time.Since(began))
				if err != nil {
					said[room] = strings.ReplaceAll(wire.AsError(err).Error(), room, "ROOM")
				}
			}
		}
		if said["ours"] != said["none"] {
			j.t.Errorf("%s says %q of a room that is not for bob, and %q of one that does not exist", what, said["ours"], said["none"])
		}
		for _, all := range took {
			slices.Sort(all)
		}
		j.t.Logf("%s, median of %d: %v of a room that is not for bob, %v of one that does not exist", what, each, took["ours"][each/2], took["none"][each/2])
	}
}
