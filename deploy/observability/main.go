// Command observability writes the dashboards of Grafana that are in this folder, from the tables of its
// other files: go run .
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// A board is a dashboard: rows of panels, for a mesh or for one of its nodes.
type board struct {
	name, title string
	ofNode      bool
	rows        []row
}

type row struct {
	title  string
	panels []panel
}

// A panel shows queries, each with what its lines are called.
type panel struct {
	title, unit string
	queries     []query
}

type query struct{ legend, expr string }

// Three panels stand beside each other on the 24 columns of Grafana.
const panelWidth, panelHeight = 8, 7

// source is the Prometheus that is chosen above the panels.
var source = common.DataSourceRef{Type: new("prometheus"), Uid: new("${source}")}

func main() {
	for _, b := range boards {
		text, err := b.json()
		if err == nil {
			err = os.WriteFile(b.file(), text, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

func (b board) file() string { return filepath.Join("dashboards", b.name+".json") }

// json is the dashboard as Grafana imports it.
func (b board) json() ([]byte, error) {
	//lint:ignore SA1019 the form that comes after this one is for the newest releases of Grafana alone
	d := dashboard.NewDashboardBuilder(b.title).Uid("starling-"+b.name).Tags([]string{"starling"}).
		Time("now-6h", "now").Refresh("30s").Tooltip(dashboard.DashboardCursorSyncCrosshair).
		WithVariable(dashboard.NewDatasourceVariableBuilder("source").Label("Prometheus").Type("prometheus")).
		WithVariable(choice("job", "Cluster", `label_values(starling_info, job)`))
	if b.ofNode {
		d.WithVariable(choice("instance", "Node", `label_values(starling_info{job="$job"}, instance)`))
	}
	id := uint32(0)
	for _, r := range b.rows {
		id++
		d.WithRow(dashboard.NewRowBuilder(r.title).Id(id))
		for _, p := range r.panels {
			id++
			d.WithPanel(p.build().Id(id))
		}
	}
	built, err := d.Build()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.name, err)
	}
	text, err := json.MarshalIndent(built, "", " ")
	return append(text, '\n'), err
}

// choice lets people choose a value of a label.
func choice(name, label, of string) *dashboard.QueryVariableBuilder {
	return dashboard.NewQueryVariableBuilder(name).Label(label).Datasource(source).
		Query(dashboard.StringOrMap{String: &of}).Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc)
}

func (p panel) build() *timeseries.PanelBuilder {
	built := timeseries.NewPanelBuilder().Title(p.title).Unit(p.unit).Datasource(source).Min(0).
		Span(panelWidth).Height(panelHeight).FillOpacity(10).ShowPoints(common.VisibilityModeNever).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom)).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending))
	for i, q := range p.queries {
		built.WithTarget(prometheus.NewDataqueryBuilder().Expr(q.expr).LegendFormat(q.legend).RefId(string(rune('A' + i))))
	}
	return built
}
