package api_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// An operator sets an app's room placement and quotas, acts in the app as its backend does, and
// deletes it with all its messages.
func TestAPILooksAfterApps(t *testing.T) {
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		ctx, op := t.Context(), w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.HTTP.CloseIdleConnections()
		made, err := op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		ok(t, err)
		app, err := op.UpdateApp(ctx, &apiv1.UpdateAppRequest{App: "shop", Quota: &apiv1.Quota{Sends: 7, FileSize: 9}})
		if err != nil || app.Quota.Sends != 7 || app.Quota.FileSize != 9 || app.Quota.Connections != 0 {
			t.Errorf("the app is %v, %v", app, err)
		}
		settings := &apiv1.AppSettings{EditS: new(uint32(60))}
		app, err = op.UpdateApp(ctx, &apiv1.UpdateAppRequest{App: "shop", Settings: settings})
		if err != nil || app.Quota.Sends != 7 || app.Quota.FileSize != 9 {
			t.Errorf("after an update without a quota, the app is %v, %v", app, err)
		}
		seesRules(t, op)

		time.Sleep(time.Second) // the change reaches all nodes
		token, err := op.CreateAppToken(ctx, &apiv1.CreateAppTokenRequest{App: "shop"})
		ok(t, err)
		const room = `{"room": "~iad/news", "access": "ACCESS_CHANNEL", "actAs": "ann"}`
		if text := simcluster.Post(t, op, "RoomService/CreateRoom", room, "Authorization", "Bearer "+token.Token); !strings.HasPrefix(text, "200 ") {
			t.Errorf("with the token: %s", text)
		}
		shop := w.Backend(edge.Key{ID: made.KeyId, App: "shop", Secret: []byte(made.Secret)}, simcluster.Server, 2)
		defer shop.HTTP.CloseIdleConnections()
		_, err = shop.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "~iad/news"})
		ok(t, err)
		_, err = shop.CreateAppToken(ctx, &apiv1.CreateAppTokenRequest{App: "shop"})
		simcluster.Refuses(t, "an app makes a token", err, "permission_denied/forbidden")
		_, err = shop.UpdateApp(ctx, &apiv1.UpdateAppRequest{Quota: &apiv1.Quota{}})
		simcluster.Refuses(t, "an app frees itself", err, "permission_denied/forbidden")
		_, err = shop.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		simcluster.Refuses(t, "an app deletes itself", err, "permission_denied/forbidden")

		_, err = op.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		ok(t, err)
		_, err = op.DeleteApp(ctx, &apiv1.DeleteAppRequest{App: "shop"})
		simcluster.Refuses(t, "nothing is left", err, "not_found/not_found")
		again, err := op.CreateApp(ctx, &apiv1.CreateAppRequest{App: "shop"})
		ok(t, err)
		time.Sleep(time.Second)
		fresh := w.Backend(edge.Key{ID: again.KeyId, App: "shop", Secret: []byte(again.Secret)}, simcluster.Server, 1)
		defer fresh.HTTP.CloseIdleConnections()
		_, err = fresh.GetRoom(ctx, &apiv1.GetRoomRequest{Room: "~iad/news"})
		simcluster.Refuses(t, "a room of the app before", err, "not_found/not_found")
	})
}

// seesRules sets rules for an app and removes one.
func seesRules(t *testing.T, op *simcluster.Backend) {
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
	simcluster.Refuses(t, "a rule without homes", err, "invalid_argument/bad_request")
	_, err = op.SetRule(ctx, &apiv1.SetRuleRequest{App: "shop", Rule: &apiv1.Rule{Pattern: "eu/*", Homes: []string{"fra"}, Forbid: []string{"iad"}}})
	simcluster.Refuses(t, "a rule without groups", err, "not_found/not_found")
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
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		ctx, op := t.Context(), w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.HTTP.CloseIdleConnections()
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
		simcluster.Refuses(t, "a token for Mars", err, "not_found/not_found")
		list, err = op.DeleteJoinToken(ctx, &apiv1.DeleteJoinTokenRequest{Id: made.Id})
		if err != nil || len(list.Tokens) != 0 {
			t.Errorf("after it was taken back there are %v, %v", list, err)
		}
		again := func() error {
			_, err := w.Nodes[w.Peers[0].ID].Node.Operate(ctx, "join.tokens.create", "the same id", "fra", "60")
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
	simcluster.InAPIRegions(t, []string{"fra", "fra", "fra"}, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		op := w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer op.HTTP.CloseIdleConnections()
		w.Kill("fra-3", 0)
		time.Sleep(15 * time.Second)
		for _, c := range []struct{ request, want string }{
			{`{"node": "fra-2"}`, "would have no quorum without it"},
			{`{"node": "fra-3"}`, "200 "},
		} {
			if got := simcluster.Post(t, op, "NodeService/RevokeNode", c.request); !strings.Contains(got, c.want) {
				t.Fatalf("%s: %s", c.request, got)
			}
		}
		// The answer is lost if fra-2 leads the directory.
		got := simcluster.Post(t, op, "NodeService/RevokeNode", `{"node": "fra-2", "force": true}`)
		if !w.First().Directory().IsRevoked("fra-2") && !w.Nodes["fra-2"].Node.Directory().IsRevoked("fra-2") {
			t.Errorf("with force: %s", got)
		}
		_ = w.Died("fra-2", 10*time.Second) // it exits if it has learned of the revocation
	})
}
