package locality_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// appActions change the app's own state, once in each round.
var appActions = []everydayAction{
	{"store values", (*townVisit).storeValues},
	{"change a setting and a hook", (*townVisit).changeSettings},
	{"report a message and suspend its author", (*townVisit).moderate},
	{"add knowledge", (*townVisit).addKnowledge},
	{"start an erasure", (*townVisit).startErasure},
	{"create an app", (*townVisit).createApp},
}

func (v *townVisit) storeValues(ctx context.Context) error {
	put := func(app, name, value string) error {
		return simcluster.ClientRetries.Do(ctx, func() error { return errorOf(v.node.Store().Put(ctx, app, name, []byte(value))) })
	}
	err := cmp.Or(put("demo", "test/round", v.round), put(directory.SystemApp, appstore.LoginSettings, fmt.Sprintf(`{"round":%q}`, v.round)))
	if err != nil || v.round == "start" {
		return err
	}
	contents := v.node.ContentsOf(v.l.T, room.ID{App: "demo", Room: room.StoreRoom})
	has := func(value string) bool {
		return slices.Contains(contents, base64.StdEncoding.EncodeToString([]byte(value)))
	}
	return unless(has(v.round) && !has("start"), "the value from before the move was not replaced")
}

func (v *townVisit) changeSettings(ctx context.Context) error {
	hook := directory.Hook{Name: "bans", Kind: directory.Webhook, URL: "https://backend.example.test/" + v.round, Events: []string{"ban"}, Secrets: [][]byte{v.l.Webhook.Secret}}
	return cmp.Or(
		errorOf(admin.SetApp.Call(ctx, v.backend, admin.SetAppArgs{ID: "set-" + v.round, App: "demo", Settings: []string{fmt.Sprint("edit=", len(v.l.rounds))}})),
		errorOf(admin.PutHook.Call(ctx, v.backend, admin.PutHookArgs{ID: "hook-" + v.round, App: "demo", Hook: hook})),
	)
}

func (v *townVisit) moderate(ctx context.Context) error {
	spammer := "spammer-" + v.round
	name := client.DirectRoom(spammer, v.ann)
	ack, err := v.backend.Publish(ctx, client.Message{Room: name, ActAs: spammer, Content: "buy now"})
	err = cmp.Or(err, errorOf(admin.AddReport.Call(ctx, v.user, admin.AddReportArgs{Room: name, Seq: ack.Seq, Reason: "spam"})))
	revoked, revokeErr := admin.DisconnectUser.Call(ctx, v.backend, admin.ConnectionsArgs{User: spammer})
	return cmp.Or(
		err, revokeErr, unless(revoked.Done, "the revocation is incomplete"),
		errorOf(admin.SuspendUser.Call(ctx, v.backend, admin.SuspendUserArgs{App: "demo", User: spammer})),
	)
}

func (v *townVisit) addKnowledge(ctx context.Context) error {
	batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: v.round, Text: "The gate opens at six."}}}
	return errorOf(admin.AddKnowledge.Call(ctx, v.backend, admin.AddKnowledgeArgs{App: "demo", Base: "manual", Batch: batch}))
}

func (v *townVisit) startErasure(ctx context.Context) error {
	return errorOf(admin.ForgetUser.Call(ctx, v.backend, admin.ForgetUserArgs{App: "demo", User: "leaver-" + v.round}))
}

// Query implements admin.Caller for an operator.
func (v *townVisit) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		if answer, err := v.node.Operate(ctx, what, args...); err == nil || !wire.AsError(err).Retryable || ctx.Err() != nil {
			return answer, err
		}
	}
}

func (v *townVisit) dialWithKey(ctx context.Context, key edge.Key, user string) (*client.Client, error) {
	cfg := v.device
	cfg.Token = func(context.Context) (string, error) {
		return edge.Mint(key, edge.Claims{User: user, Expires: time.Now().Add(time.Hour)})
	}
	return client.Dial(ctx, cfg)
}

func (v *townVisit) createApp(ctx context.Context) error {
	key := edge.Key{ID: v.round + "-1", App: v.round, Secret: fmt.Appendf(nil, "%32s", v.round)}
	app := directory.App{Name: key.App, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}, Settings: directory.Settings{Locality: true, AnyRegion: true}}
	if _, err := admin.ImportApp.Call(ctx, v, admin.ImportAppArgs{ID: "app-" + v.round, App: app}); err != nil {
		return err
	}
	c, err := v.dialWithKey(ctx, key, "ann")
	if err != nil {
		return err
	}
	defer c.Close()
	return send(c, client.DirectRoom("ann", "bob"))(ctx)
}

// readAppState expects the results of appActions in all rounds so far.
func (v *townVisit) readAppState(ctx context.Context) error {
	var err error
	hasAllRounds := func(result any, readErr error) {
		for _, round := range v.l.rounds {
			err = cmp.Or(err, readErr, unless(strings.Contains(fmt.Sprint(result), round), "%s is missing in %#v", round, result))
		}
	}
	hasAllRounds(admin.Reports.Call(ctx, v.backend, admin.ReportsArgs{}))
	hasAllRounds(admin.AuditEntries.Call(ctx, v.backend, admin.AuditEntriesArgs{}))
	hasAllRounds(admin.KnowledgeSources.Call(ctx, v.backend, admin.KnowledgeSourcesArgs{App: "demo", Base: "manual"}))
	hasAllRounds(admin.Erasures.Call(ctx, v, admin.ErasuresArgs{App: "demo"}))
	for _, round := range []string{"start", v.round} {
		c, refusal := v.dialWithKey(ctx, v.l.Key, "spammer-"+round)
		if refusal == nil {
			_ = c.Close()
		}
		err = cmp.Or(err, unless(strings.Contains(fmt.Sprint(refusal), "suspended"), "the suspension of %s gives %v", round, refusal))
	}
	for app, name := range map[string]string{"demo": "test/round", directory.SystemApp: appstore.LoginSettings} {
		value, _, getErr := v.node.Store().Get(app, name)
		err = cmp.Or(err, getErr, unless(strings.Contains(string(value), v.round), "%s is %q", name, value))
	}
	app, _ := v.node.Directory().App("demo")
	return cmp.Or(err, unless(int(app.EditS) == len(v.l.rounds) && strings.Contains(fmt.Sprint(app.Hooks), v.round), "the settings are outdated"))
}
