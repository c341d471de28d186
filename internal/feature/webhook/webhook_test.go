package webhook

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestPrepareHook(t *testing.T) {
	app := directory.App{Name: "shop", Hooks: []directory.Hook{{Name: "old", Kind: directory.Webhook, Since: 5}}}
	now := time.UnixMilli(1000)
	for name, since := range map[string]int64{"old": 5, "new": 1000} {
		if h, err := prepareHook(app, directory.Hook{Name: name, Kind: directory.Webhook, Since: 1}, now); err != nil || h.Since != since {
			t.Errorf("webhook %q starts at %d (%v), want %d", name, h.Since, err, since)
		}
	}
	if _, err := prepareHook(app, directory.Hook{Name: "x", Events: []string{"mesage"}}, now); wire.Code(err) != wire.CodeBadRequest {
		t.Errorf("an unknown event kind: got %v, want bad_request", err)
	}
	if _, err := prepareHook(app, directory.Hook{Name: "x", URL: "https://a.test/" + strings.Repeat("<", hooksJSON/6)}, now); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("a hook that grows when escaped: got %v, want too_many", err)
	}
}

func TestSecretRotationKeepsAtMostTwo(t *testing.T) {
	app := directory.App{Hooks: []directory.Hook{{Name: "h", Secrets: [][]byte{[]byte("b"), []byte("a")}}, {Name: "filter"}}}
	for secret, want := range map[string]string{"Yw==": "c b", "": "b"} {
		h, err := rotated(app, "h", secret)
		if got := string(bytes.Join(h.Secrets, []byte(" "))); err != nil || got != want {
			t.Errorf("rotating to %q: got %q (%v), want %q", secret, got, err, want)
		}
	}
	if _, err := rotated(app, "h", "*"); wire.Code(err) != wire.CodeBadRequest {
		t.Errorf("invalid base64: got %v, want bad_request", err)
	}
	if _, err := rotated(app, "filter", ""); wire.Code(err) != wire.CodeNotFound {
		t.Errorf("a hook without a secret: got %v, want not_found", err)
	}
}

func TestOnlyWebhooksSubscribe(t *testing.T) {
	hooks := []directory.Hook{{Kind: directory.BeforeSend}, {Kind: directory.Webhook, Events: []string{"join"}}}
	if !subscribed(hooks, room.Join) || subscribed(hooks, room.Message) {
		t.Errorf("subscribed to joins: %v, to messages: %v", subscribed(hooks, room.Join), subscribed(hooks, room.Message))
	}
}

func TestParseReplayStart(t *testing.T) {
	for text, wantTime := range map[string]bool{"seq=7": false, "ms=7": true} {
		if n, isTime, err := parseReplayStart(text); n != 7 || isTime != wantTime || err != nil {
			t.Errorf("%s: got %d, %v, %v", text, n, isTime, err)
		}
	}
	for _, text := range []string{"", "7", "s=7", "seq=-1", "ms=9223372036854775808"} {
		if _, _, err := parseReplayStart(text); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("%q: got %v, want bad_request", text, err)
		}
	}
}
