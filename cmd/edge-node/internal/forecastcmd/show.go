package forecastcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// The width of a chart follows the terminal's within these bounds.
const minWidth, defaultWidth, maxWidth = 44, 80, 120

// forecastSeries are the series that a cluster forecasts.
var forecastSeries = []string{admin.SeriesSessions, admin.SeriesMessages, admin.SeriesDisk}

func (a *app) showCommand() *cobra.Command {
	var region, series string
	cmd := &cobra.Command{
		Use: "forecast", Short: "Show the load forecast and the wanted nodes of each region", GroupID: cli.GroupMesh,
		Long: `Show each region's sessions, messages and disk use of the last 24 hours, and their forecast for
the next 24. Below each chart are the forecast's recent errors, beside those of two simple rules.
The command also shows how many nodes the region should have, and what following that advice saves.

With --json, print one line per region.`,
		Example: `  edge-node forecast
  edge-node forecast --region fra --series sessions
  edge-node forecast backtest load.csv --horizon 1h`,
		Args: cli.NoSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if series != "" && !slices.Contains(forecastSeries, series) {
				return cli.Usagef("invalid --series %q: must be one of %s", series, strings.Join(forecastSeries, ", "))
			}
			return a.connected(cmd.Context(), func(ctx context.Context, c admin.Caller) error { return a.show(ctx, c, region, series) })
		},
	}
	cmd.Flags().StringVar(&region, "region", "", "show only this region")
	cmd.Flags().StringVar(&series, "series", "", "show only this series: "+strings.Join(forecastSeries, ", "))
	cli.Must(cmd.RegisterFlagCompletionFunc("region", cobra.NoFileCompletions))
	cli.Must(cmd.RegisterFlagCompletionFunc("series", cobra.FixedCompletions(forecastSeries, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// show prints one region or all. A region that does not answer does not hide the others.
func (a *app) show(ctx context.Context, c admin.Caller, only, series string) error {
	first, err := call(ctx, c, admin.Forecast, admin.ForecastArgs{Region: only})
	if err != nil {
		return err
	}
	regions := []string{first.Region}
	if only == "" {
		regions = slices.Compact(slices.Sorted(slices.Values(append(regions, first.Regions...))))
	}
	var failures []error
	separator := ""
	for _, region := range regions {
		f := first
		if region != first.Region {
			if f, err = call(ctx, c, admin.Forecast, admin.ForecastArgs{Region: region}); err != nil {
				failures = append(failures, fmt.Errorf("region %s: %w", cli.Printable(region), err))
				continue
			}
		}
		if series != "" {
			f.Series = slices.DeleteFunc(f.Series, func(s admin.SeriesForecast) bool { return s.Name != series })
		}
		if a.JSON {
			err = a.PrintJSON(f)
		} else {
			_, err = io.WriteString(a.Stdout, separator+describeRegion(f, a.width()))
		}
		if separator = "\n"; err != nil {
			return err
		}
	}
	return errors.Join(failures...)
}

func (a *app) width() int {
	if width, ok := cli.Terminal(a.Stdout); ok && width > 0 {
		return min(max(width, minWidth), maxWidth)
	}
	return defaultWidth
}

func describeRegion(f admin.RegionForecast, width int) string {
	w, s := new(bytes.Buffer), f.Scaling
	fmt.Fprintf(w, "Region %s, with %.1f days of history\n", cli.Printable(f.Region), f.HistoryDays)
	fmt.Fprintf(w, "  mode    %s: %s\n", cli.Printable(s.Mode), cli.Printable(s.Reason))
	fmt.Fprintf(w, "  nodes   %d wanted, %d present; %d needed for %s now, %d advised for the next %s\n",
		s.WantedNodes, s.PresentNodes, s.NeededNodes, cli.Plural(s.Sessions, "session"), s.AdvisedNodes, formatSeconds(s.LeadSeconds))
	if v := s.Savings; v != nil {
		fmt.Fprintf(w, "  saved   %s node-hours against a reactive scaler, %s against fixed nodes for the peak\n", formatValue(v.SavedVsReactive), formatValue(v.SavedVsPeak))
		fmt.Fprintf(w, "          the advice used %s node-hours in %.0f hours, and was short %s of the time\n", formatValue(v.NodeHours), v.Hours, percent(v.ShortRatio))
	}
	for _, an := range f.Anomalies {
		format := formatterOf(an.Series)
		fmt.Fprintf(w, "  anomaly %s at %s: %s, expected %s to %s\n", cli.Printable(an.Series),
			time.Unix(an.Time, 0).UTC().Format(time.RFC3339), format(an.Value), format(an.Low), format(an.High))
	}
	charts := 0
	for _, series := range f.Series {
		if len(series.History)+len(series.Curve) > 0 {
			describeSeries(w, series, f.Time, width)
			charts++
		}
	}
	if charts == 0 {
		fmt.Fprintf(w, "\nThere is no sample of the last 24 hours. Nodes record one every %s.\n", formatDuration(admin.LoadStep))
	} else {
		fmt.Fprintf(w, "\n%c measured   %c forecast   %c 10%% to 90%% quantile\n", measuredMark, forecastMark, bandMark)
	}
	if f.HistoryDays < 7 {
		fmt.Fprintln(w, "Forecasts learn the daily pattern in a day, and the weekly one in a week.")
		fmt.Fprintln(w, `If you have earlier data, try "edge-node forecast backtest" and "edge-node forecast import".`)
	}
	return w.String()
}

func describeSeries(w io.Writer, s admin.SeriesForecast, now int64, width int) {
	title, format := cli.Printable(s.Name), formatterOf(s.Name)
	if s.Name == admin.SeriesMessages {
		title += " per second"
	}
	fmt.Fprintf(w, "\n%s\n", title)
	drawChart(w, s, now, width, format)
	if len(s.Curve) == 0 {
		fmt.Fprintln(w, "  no forecast yet: there are too few recent samples")
	}
	for _, a := range s.Accuracy {
		rules := "last value " + format(a.LastValueMAE)
		if a.LastWeekMAE > 0 {
			rules += ", last week " + format(a.LastWeekMAE)
		}
		fmt.Fprintf(w, "  error %s ahead: %s (%s); %s under q90\n", formatSeconds(a.HorizonSeconds), format(a.MAE), rules, percent(a.UnderQ90))
	}
}

func formatSeconds(seconds int64) string { return formatDuration(time.Duration(seconds) * time.Second) }

func formatterOf(series string) func(float64) string {
	if strings.HasSuffix(series, "_bytes") {
		return func(v float64) string { return cli.FormatBytes(int64(math.Round(v))) }
	}
	return formatValue
}
