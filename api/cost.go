package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/usage/pricing"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// usagePeriod returns the arguments for an app's usage, by default in this month.
func usagePeriod(app string, since, until *timestamppb.Timestamp) admin.UsageArgs {
	args := admin.UsageArgs{App: app, Since: time.Now().UTC().Format("2006-01") + "-01"}
	if since != nil {
		args.Since = since.AsTime().Format(time.DateOnly)
	}
	if until != nil {
		args.Until = until.AsTime().Format(time.DateOnly)
	}
	return args
}

func (service) ListCosts(ctx context.Context, r *apiv1.ListCostsRequest) (*apiv1.ListCostsResponse, error) {
	prices, err := pricing.Parse("prices", r.Prices)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "%v", err)
	}
	args := usagePeriod(r.App, r.Since, r.Until)
	args.After = r.PageToken
	usage, size, err := queryPage(ctx, usagereport.Op, args)
	if err != nil {
		return nil, err
	}
	response := new(apiv1.ListCostsResponse)
	for _, u := range usage {
		c := prices.Cost(u.UsageInfo)
		m := &apiv1.Cost{App: c.App, Since: c.Since, Until: c.Until, Currency: c.Currency, Total: c.Total, Unpriced: c.Unpriced, UnreachableNodes: uint32(u.UnreachableNodes)}
		for _, l := range c.Lines {
			m.Lines = append(m.Lines, &apiv1.CostLine{Item: l.Item, Quantity: l.Quantity, Unit: l.Unit, Price: l.Price, Amount: l.Amount})
		}
		response.Costs = append(response.Costs, m)
		if size > wire.ClientFrame/2 { // only the last page is smaller
			response.NextPageToken = u.App
		}
	}
	return response, nil
}
