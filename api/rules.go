package api

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// rulesOf asks something whose answer is the rules of an app.
func rulesOf[A any](ctx context.Context, op admin.Op[A, []admin.RuleInfo], args A) (*apiv1.ListRulesResponse, error) {
	infos, err := query(ctx, op, args)
	if err != nil {
		return nil, err
	}
	list := new(apiv1.ListRulesResponse)
	for _, r := range infos {
		if r.Pattern != "" { // the last one is for the homes of the app
			list.Rules = append(list.Rules, &apiv1.Rule{Pattern: r.Pattern, Homes: r.Homes, Survive: r.Survive, Allow: r.Allow, Forbid: r.Forbid, Transit: r.Transit})
		}
	}
	return list, nil
}

func (service) ListRules(ctx context.Context, r *apiv1.ListRulesRequest) (*apiv1.ListRulesResponse, error) {
	return rulesOf(ctx, admin.Rules, admin.RulesArgs{App: r.App})
}

func (service) SetRule(ctx context.Context, r *apiv1.SetRuleRequest) (*apiv1.ListRulesResponse, error) {
	is := r.Rule
	if is.GetPattern() == "" || len(is.GetHomes()) == 0 {
		return nil, wire.Errorf(wire.CodeBadRequest, "SetRule requires rule, with a pattern and homes")
	}
	return rulesOf(ctx, admin.PutRule, admin.PutRuleArgs{
		ID: rand.Text(), App: r.App, Pattern: is.Pattern, Homes: strings.Join(is.Homes, ","),
		First: r.First, Transit: is.Transit, Survive: is.Survive, Allow: is.Allow, Forbid: is.Forbid,
		FewerCopies: r.FewerCopies, Exception: r.Exception,
	})
}

func (service) DeleteRule(ctx context.Context, r *apiv1.DeleteRuleRequest) (*apiv1.ListRulesResponse, error) {
	return rulesOf(ctx, admin.DeleteRule, admin.DeleteRuleArgs{
		ID: rand.Text(), App: r.App, Pattern: r.Pattern, FewerCopies: r.FewerCopies,
	})
}
