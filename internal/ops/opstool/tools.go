package opstool

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
)

const regionProperty = `"region":{"type":"string","description":"a region's name"}`

var tools = []Tool{
	define("list_findings", "Diagnose the cluster", "Lists the cluster's problems, most important first, with evidence and cause. None means healthy.", ``, listFindings),
	define("list_nodes", "List nodes", "Lists the nodes with their state, version, zone and load.", regionProperty, listNodes),
	define("list_groups", "List groups", "Lists the Raft groups that store rooms, with leaders and replicas; unhealthy ones first.", regionProperty, listGroups),
	define("explain_group", "Explain a group", "Explains where a group's replicas are and should be, and which failures would stop it.",
		`"group":{"type":"integer","minimum":0,"description":"the group's ID; required"}`, explainGroup),
	define("list_links", "List links", "Lists the links between nodes with their path, round-trip time and traffic; busiest first.",
		`"node":{"type":"string","description":"only this node's links"}`, listLinks),
	define("get_forecast", "Forecast the load", "Forecasts a region's sessions, messages and disk use for a day, and says how many nodes it needs.", regionProperty, getForecast),
	define("get_usage", "Show usage", "Returns each app's totals of messages, connections, storage and tokens.",
		`"app":{"type":"string","description":"only this app"},"since":{"type":"string","description":"first day, as 2006-01-02; default: this month's first"}`, getUsage),
}

type regionArgs struct{ Region string }

func listFindings(ctx context.Context, c admin.Caller, _ struct{}) (any, error) {
	d, err := admin.Doctor.Call(ctx, c, admin.NoArgs{})
	return Shorten(d), err
}

// Shorten drops the lowest-ranked findings beyond MaxListBytes.
func Shorten(d admin.Diagnosis) admin.Diagnosis {
	kept, omitted := fit(d.Findings)
	d.Findings, d.Omitted = kept, d.Omitted+omitted
	return d
}

func listNodes(ctx context.Context, c admin.Caller, a regionArgs) (any, error) {
	o, err := admin.ShowOverview.Call(ctx, c, admin.NoArgs{})
	nodes := slices.DeleteFunc(o.Nodes, func(n admin.NodeOverview) bool { return a.Region != "" && n.Region != a.Region })
	return listResult("nodes", nodes, o.Cut), err
}

func listGroups(ctx context.Context, c admin.Caller, a regionArgs) (any, error) {
	o, err := admin.ShowOverview.Call(ctx, c, admin.NoArgs{})
	groups := slices.DeleteFunc(o.Groups, func(g admin.GroupOverview) bool { return a.Region != "" && g.Region != a.Region })
	rank := func(g admin.GroupOverview) int {
		switch {
		case g.Leader == "":
			return 0
		case len(g.Missing) > 0:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(groups, func(a, b admin.GroupOverview) int { return cmp.Compare(rank(a), rank(b)) })
	return listResult("groups", groups, o.Cut), err
}

func explainGroup(ctx context.Context, c admin.Caller, a struct{ Group *uint32 }) (any, error) {
	if a.Group == nil {
		return nil, errors.New("explain_group requires the argument group")
	}
	return admin.ExplainGroup.Call(ctx, c, admin.GroupPlanArgs{Group: *a.Group})
}

func listLinks(ctx context.Context, c admin.Caller, a struct{ Node string }) (any, error) {
	o, err := admin.ShowOverview.Call(ctx, c, admin.NoArgs{})
	links := slices.DeleteFunc(o.Links, func(l admin.LinkOverview) bool { return a.Node != "" && l.From != a.Node && l.To != a.Node })
	return listResult("links", links, o.Cut), err
}

// getForecast keeps the newest sample of each series, and every fourth point of its curve.
func getForecast(ctx context.Context, c admin.Caller, a regionArgs) (any, error) {
	f, err := admin.Forecast.Call(ctx, c, admin.ForecastArgs{Region: a.Region})
	for i := range f.Series {
		s := &f.Series[i]
		s.History = s.History[max(0, len(s.History)-1):]
		curve := []admin.ForecastPoint{}
		for points := range slices.Chunk(s.Curve, 4) {
			curve = append(curve, points[0])
		}
		s.Curve = curve
	}
	return f, err
}

func getUsage(ctx context.Context, c admin.Caller, a struct{ App, Since string }) (any, error) {
	since := cmp.Or(a.Since, time.Now().UTC().Format("2006-01")+"-01")
	apps, err := usagereport.Op.Call(ctx, c, admin.UsageArgs{Since: since, App: a.App})
	return listResult("apps", apps, false), err
}
