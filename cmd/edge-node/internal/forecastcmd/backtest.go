package forecastcmd

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/backtest"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/seriescsv"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

// maxListedIncidents limits the summary of anomalies. --json has no limit.
const maxListedIncidents = 50

// A sampleLine names a sample in the JSON output. T has a fraction only if the file's time had.
type sampleLine struct {
	Series string  `json:"series"`
	T      float64 `json:"t"`
}

func lineAt(series string, t time.Time) sampleLine {
	return sampleLine{series, float64(t.UnixMilli()) / 1000}
}

type forecastLine struct {
	sampleLine
	Forecast float64 `json:"forecast"`
	Q90      float64 `json:"q90"`
	Q99      float64 `json:"q99"`
}

func (a *app) backtestCommand() *cobra.Command {
	var flags fileFlags
	var horizonText string
	cmd := &cobra.Command{
		Use: "backtest FILE", Short: "Measure forecasts on recorded series",
		Long: `Feed recorded series, one sample at a time, to the model that nodes run, and compare its forecasts
with simple rules. The command needs no cluster. A series needs about two weeks to be scored.

` + fileHelp + `

With --json, print a line {"series","t","forecast","q90","q99"} for each sample instead of the
summary. t is the predicted time in Unix seconds, and only samples up to t minus the horizon were used.`,
		Example: "  edge-node forecast backtest load.csv --horizon 1h\n  edge-node forecast backtest load.csv.gz --horizon 1d --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			horizon, err := parseHorizon(horizonText)
			if err != nil {
				return err
			}
			series, err := a.readSeries(cmd.Context(), args[0], &flags)
			if err != nil {
				return err
			}
			if a.JSON {
				return a.printForecasts(cmd.Context(), series, horizon)
			}
			return a.printScores(cmd.Context(), series, horizon)
		},
	}
	flags.addTo(cmd)
	cmd.Flags().StringVar(&horizonText, "horizon", "1h", "how far ahead to forecast, such as 30m, 1h or 1d; at most 7d")
	cli.Must(cmd.RegisterFlagCompletionFunc("horizon", cobra.NoFileCompletions))
	return cmd
}

// parseHorizon accepts Go's durations, with leading days or weeks.
func parseHorizon(text string) (time.Duration, error) {
	var horizon time.Duration
	var err error
	rest := text
	if i := strings.IndexAny(text, "dw"); i > 0 && strings.Trim(text[:i], "0123456789.") == "" {
		horizon, err = time.ParseDuration(text[:i] + "h")
		if horizon, rest = 24*min(horizon, day), text[i+1:]; text[i] == 'w' {
			horizon *= 7
		}
	}
	if err == nil && rest != "" {
		var d time.Duration
		d, err = time.ParseDuration(rest)
		horizon += min(d, 2*forecast.MaxHorizon)
	}
	if err != nil || horizon < time.Second || horizon > forecast.MaxHorizon {
		return 0, cli.Usagef("invalid --horizon %q: must be a duration from 1s to %s, such as 30m, 1h or 1d", text, formatDuration(forecast.MaxHorizon))
	}
	return horizon, nil
}

// eachSeries calls f for one series after the other, until the command is interrupted.
func eachSeries(ctx context.Context, series []seriescsv.Series, f func(seriescsv.Series) error) error {
	for _, s := range series {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := f(s); err != nil {
			return err
		}
	}
	return nil
}

func printLines[T any](a *app, items []T, line func(T) any) error {
	w := bufio.NewWriterSize(a.Stdout, 64<<10)
	buffered := &cli.App{Stdout: w}
	for _, item := range items {
		if err := buffered.PrintJSON(line(item)); err != nil {
			return err
		}
	}
	return w.Flush()
}

func (a *app) forecasts(s seriescsv.Series, horizon time.Duration) []backtest.Result {
	results := backtest.Forecasts(s.Samples, horizon)
	if len(results) == 0 {
		a.Warn(fmt.Sprintf("the series %q has no forecast: it is shorter than the horizon", s.Name))
	}
	return results
}

func (a *app) printForecasts(ctx context.Context, series []seriescsv.Series, horizon time.Duration) error {
	return eachSeries(ctx, series, func(s seriescsv.Series) error {
		return printLines(a, a.forecasts(s, horizon), func(r backtest.Result) any {
			return forecastLine{lineAt(s.Name, r.Time), r.Value, r.Q90, r.Q99}
		})
	})
}

const scoreLegend = `
Forecasts %s ahead, scored on the last %.0f%% of each series.
RELATIVE_MAE   the error, divided by that of "as a week ago"; below 1 is better than that rule
LAST_VALUE     the same for the rule "as it is now"
UNDER_Q90/99   values under the quantiles; ideally 90%% and 99%%
NODE_HOURS     of scaling to q99, if 20 nodes carry the usual peak; SHORT is the time with too few
REACTIVE       node-hours of scaling to the present load, with a margin that is short 1%% of the time
`

func (a *app) printScores(ctx context.Context, series []seriescsv.Series, horizon time.Duration) error {
	var rows [][]any
	incomplete := false
	err := eachSeries(ctx, series, func(s seriescsv.Series) error {
		score := backtest.Evaluate(s.Samples, a.forecasts(s, horizon), backtest.ScoredFrom)
		incomplete = incomplete || math.IsNaN(score.RelativeMAE+score.NodeHours)
		rows = append(rows, []any{
			cli.Printable(s.Name), len(s.Samples), formatDuration(backtest.Step(s.Samples)),
			figure("%.2f", score.RelativeMAE), figure("%.2f", score.LastValueMAE), percent(score.UnderQ90), percent(score.UnderQ99),
			figure("%.0f", score.NodeHours), percent(score.Short), figure("%.0f", score.ReactiveNodeHours),
			figure("%.0f%%", 100*(1-score.NodeHours/score.ReactiveNodeHours)),
		})
		return nil
	})
	if err != nil {
		return err
	}
	const columns = "SERIES SAMPLES STEP RELATIVE_MAE LAST_VALUE UNDER_Q90 UNDER_Q99 NODE_HOURS SHORT REACTIVE SAVED"
	if err := cli.PrintTable(a.App, rows, columns, func(row []any) []any { return row }); err != nil {
		return err
	}
	if _, err = fmt.Fprintf(a.Stdout, scoreLegend, formatDuration(horizon), 100*(1-backtest.ScoredFrom)); err == nil && incomplete {
		_, err = fmt.Fprintln(a.Stdout, "-              the series is no longer than a week, repeats itself exactly, or has no load")
	}
	return err
}

func (a *app) anomaliesCommand() *cobra.Command {
	var flags fileFlags
	cmd := &cobra.Command{
		Use: "anomalies FILE", Short: "Find anomalies in recorded series",
		Long: `Feed recorded series, one sample at a time, to the anomaly detector that nodes run. It raises an
alarm when a value, or its moving average, leaves its range of the last 14 days by more than 5% of
that range. Alarms can start after 150 samples. The command needs no cluster.

` + fileHelp + `

With --json, print a line {"series","t"} for each alarm instead of the summary. t is in Unix seconds.`,
		Example: "  edge-node forecast anomalies cpu.csv\n  edge-node forecast export | edge-node forecast anomalies - --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			series, err := a.readSeries(cmd.Context(), args[0], &flags)
			if err != nil {
				return err
			}
			if !a.JSON {
				return a.printIncidents(cmd.Context(), series)
			}
			return eachSeries(cmd.Context(), series, func(s seriescsv.Series) error {
				return printLines(a, a.alarms(s), func(alarm backtest.Alarm) any { return lineAt(s.Name, alarm.Time) })
			})
		},
	}
	flags.addTo(cmd)
	return cmd
}

func (a *app) alarms(s seriescsv.Series) []backtest.Alarm {
	if len(s.Samples) <= forecast.DetectorWarmup {
		a.Warn(fmt.Sprintf("the series %q has %s; alarms can start after %d", s.Name, cli.Plural(len(s.Samples), "sample"), forecast.DetectorWarmup))
	}
	return backtest.Alarms(s.Samples)
}

func (a *app) printIncidents(ctx context.Context, series []seriescsv.Series) error {
	var totals, listed [][]any
	unlisted := 0
	err := eachSeries(ctx, series, func(s seriescsv.Series) error {
		alarms := a.alarms(s)
		incidents := backtest.Incidents(alarms)
		totals = append(totals, []any{cli.Printable(s.Name), len(s.Samples), len(alarms), len(incidents)})
		for _, in := range incidents {
			if len(listed) == maxListedIncidents {
				unlisted++
				continue
			}
			what := formatValue(in.Value)
			if in.Smoothed {
				what += " (average)"
			}
			listed = append(listed, []any{cli.Printable(s.Name), in.Time.Format(time.RFC3339), what, formatValue(in.Low) + " to " + formatValue(in.High)})
		}
		return nil
	})
	if err != nil {
		return err
	}
	same := func(row []any) []any { return row }
	if err := cli.PrintTable(a.App, totals, "SERIES SAMPLES ALARMS INCIDENTS", same); err != nil || len(listed) == 0 {
		return err
	}
	fmt.Fprintf(a.Stdout, "\nAn incident is an alarm and those of the next %s.\n\n", formatDuration(backtest.IncidentLength))
	if err = cli.PrintTable(a.App, listed, "SERIES TIME VALUE EXPECTED", same); err == nil && unlisted > 0 {
		_, err = fmt.Fprintf(a.Stdout, "and %d more; --json prints every alarm\n", unlisted)
	}
	return err
}
