package mesh_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// An operator sets an app's room placement and quotas, acts in the app as its backend does, and
// deletes it with all its messages.
func TestAPILooksAfterApps(t *testing.T) {
	inAPI(t, directory.SystemApp, func(t *testing.T, w *world) {
		ctx, op := t.Context(), w.backend(w.other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.http.CloseIdleConnections()
		made, err := op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		ok(t, err)
		app, err := op.UpdateApp(ctx, &apiv1.UpdateAppRequest{App: "shop", Quota: &apiv1.Quota{Sends: 7, FileSize: 9}})
		if err != nil || app.Quota.Sends != 7 || app.Quota.FileSize != 9 || app.Quota.Connections != 0 {
			t.Errorf("the app is %v, %v", app, err)
		}
		seesRules(t, op)

		time.Sleep(time.Second) // the change reaches all nodes
		token, err := op.CreateAppToken(ctx, &apiv1.CreateAppTokenRequest{App: "shop"})
		ok(t, err)
		const room = `{"room": "~iad/news", "access": "ACCESS_CHANNEL", "actAs": "ann"}`
		if text := post(t, op, "RoomService/CreateRoom", room, "Authorization", "Bearer "+token.Token); !strings.HasPrefix(text, "200 ") {
			t.Errorf("with the token: %s", text)
		}
		shop := w.backend(edge.Key{ID: made.KeyId, App: "shop", Secret: []byte(made.Secret)}, server, 2)
		defer shop.http.CloseIdleConnections()
		_, err = shop.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "~iad/news"})
		ok(t, err)
		_, err = shop.CreateAppToken(ctx, &apiv1.CreateAppTokenRequest{App: "shop"})
		refuses(t, "an app makes a token", err, "permission_denied/forbidden")
		_, err = shop.UpdateApp(ctx, &apiv1.UpdateAppRequest{Quota: &apiv1.Quota{}})
		refuses(t, "an app frees itself", err, "permission_denied/forbidden")
		_, err = shop.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		refuses(t, "an app deletes itself", err, "permission_denied/forbidden")

		_, err = op.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		ok(t, err)
		_, err = op.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		refuses(t, "nothing is left", err, "not_found/not_found")
		again, err := op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		ok(t, err)
		time.Sleep(time.Second)
		fresh := w.backend(edge.Key{ID: again.KeyId, App: "shop", Secret: []byte(again.Secret)}, server, 1)
		defer fresh.http.CloseIdleConnections()
		_, err = fresh.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "~iad/news"})
		refuses(t, "a room of the app before", err, "not_found/not_found")
	})
}

// seesRules sets rules for an app and removes one.
func seesRules(t *testing.T, op *backend) {
	t.Helper()
	ctx := t.Context()
	for _, r := range []*apiv1.SetRuleRequest{
		{App: "shop", Rule: &apiv1.Rule{Pattern: "eu/*", Homes: []string{"fra"}}},
		{App: "shop", Rule: &apiv1.Rule{Pattern: "eu/far", Homes: []string{"sin", "iad"}, Transit: true}, First: true},
	} {
		_, err := op.SetRule(ctx, r)
		ok(t, err)
	}
	_, err := op.SetRule(ctx, &apiv1.SetRuleRequest{App: "shop", Rule: &apiv1.Rule{Pattern: "us/*"}})
	refuses(t, "a rule without homes", err, "invalid_argument/bad_request")
	_, err = op.SetRule(ctx, &apiv1.SetRuleRequest{App: "shop", Rule: &apiv1.Rule{Pattern: "eu/*", Homes: []string{"fra"}, Forbid: []string{"iad"}}})
	refuses(t, "a rule without groups", err, "not_found/not_found")
	list, err := op.ListRules(ctx, &apiv1.ListRulesRequest{App: "shop"})
	if err != nil || len(list.Rules) != 2 || list.Rules[0].Pattern != "eu/far" || !slices.Equal(list.Rules[1].Homes, []string{"fra"}) {
		t.Errorf("the rules are %v, %v", list, err)
	}
	list, err = op.DeleteRule(ctx, &apiv1.DeleteRuleRequest{App: "shop", Pattern: "eu/far"})
	if err != nil || len(list.Rules) != 1 {
		t.Errorf("after one has gone they are %v, %v", list, err)
	}
}

// An operator creates a join token for a node and revokes it.
func TestAPIMakesJoinTokens(t *testing.T) {
	inAPI(t, directory.SystemApp, func(t *testing.T, w *world) {
		ctx, op := t.Context(), w.backend(w.other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.http.CloseIdleConnections()
		made, err := op.CreateJoinToken(ctx, &apiv1.CreateJoinTokenRequest{Region: "fra", Many: true})
		ok(t, err)
		if is, err := identity.ParseToken(made.Token); err != nil || is.Region != "fra" || time.Until(made.Expires.AsTime()).Round(time.Minute) != time.Hour {
			t.Errorf("the token is %v, %v", made, err)
		}
		list, err := op.ListJoinTokens(ctx, &apiv1.ListJoinTokensRequest{})
		if err != nil || len(list.Tokens) != 1 || list.Tokens[0].Id != made.Id || !list.Tokens[0].Many || list.Tokens[0].Token != "" {
			t.Errorf("the tokens are %v, %v", list, err)
		}
		_, err = op.CreateJoinToken(ctx, &apiv1.CreateJoinTokenRequest{Region: "mars"})
		refuses(t, "a token for Mars", err, "not_found/not_found")
		list, err = op.DeleteJoinToken(ctx, &apiv1.DeleteJoinTokenRequest{Id: made.Id})
		if err != nil || len(list.Tokens) != 0 {
			t.Errorf("after it was taken back there are %v, %v", list, err)
		}
		again := func() error {
			_, err := w.nodes[w.peers[0].ID].node.Operate(ctx, "join.tokens.create", "the same id", "fra", "60")
			return err
		}
		ok(t, again())
		if err := again(); wire.Code(err) != wire.CodeConflict || !strings.Contains(err.Error(), "the response with the token was lost") {
			t.Errorf("asked again after the answer was lost: %v", err)
		}
	})
}

// With one of three nodes dead, the operator names the wrong one.
func TestAPIRevokeKeepsTheQuorum(t *testing.T) {
	inAPIRegions(t, []string{"fra", "fra", "fra"}, directory.SystemApp, func(t *testing.T, w *world) {
		op := w.backend(w.other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.http.CloseIdleConnections()
		w.kill("fra-3", 0)
		time.Sleep(15 * time.Second)
		for _, c := range []struct{ request, want string }{
			{`{"node": "fra-2"}`, "would have no quorum without it"},
			{`{"node": "fra-3"}`, "200 "},
		} {
			if got := post(t, op, "NodeService/RevokeNode", c.request); !strings.Contains(got, c.want) {
				t.Fatalf("%s: %s", c.request, got)
			}
		}
		// The answer is lost if fra-2 leads the directory.
		got := post(t, op, "NodeService/RevokeNode", `{"node": "fra-2", "force": true}`)
		if !w.first().Directory().IsRevoked("fra-2") && !w.nodes["fra-2"].node.Directory().IsRevoked("fra-2") {
			t.Errorf("with force: %s", got)
		}
		_ = w.died("fra-2", 10*time.Second) // it exits if it has learned of the revocation
	})
}
