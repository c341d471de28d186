package forecastcmd

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/backtest"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/seriescsv"
	"github.com/starling-im/starling/internal/ops/predict/forecast"
)

const stepSeconds = int64(admin.LoadStep / time.Second)

func regionFlag(cmd *cobra.Command, region *string) {
	cmd.Flags().StringVar(region, "region", "", "region whose history to use (default: that of the node that answers)")
	cli.Must(cmd.RegisterFlagCompletionFunc("region", cobra.NoFileCompletions))
}

func (a *app) exportCommand() *cobra.Command {
	var region string
	cmd := &cobra.Command{
		Use: "export", Short: "Print a region's load history as CSV",
		Long: `Print the load history of a region as CSV with the columns series, t and value. It covers up to
five weeks, with a sample every five minutes. With --json, print a line per sample.`,
		Example: "  edge-node forecast export --region fra > fra.csv\n  edge-node forecast export | edge-node forecast backtest - --horizon 30m",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.connected(cmd.Context(), func(ctx context.Context, c admin.Caller) error { return a.export(ctx, c, region) })
		},
	}
	regionFlag(cmd, &region)
	return cmd
}

type valueLine struct {
	Series string  `json:"series"`
	T      int64   `json:"t"`
	Value  float32 `json:"value"`
}

func (a *app) export(ctx context.Context, c admin.Caller, region string) error {
	var lines []valueLine
	for _, series := range admin.LoadSeries() {
		history, err := call(ctx, c, admin.LoadHistory, admin.LoadHistoryArgs{Series: series, Region: region})
		if err != nil {
			return err
		}
		for i, v := range history.Values {
			if !math.IsNaN(float64(v)) {
				lines = append(lines, valueLine{series, history.Start + int64(i)*stepSeconds, v})
			}
		}
	}
	if a.JSON {
		return printLines(a, lines, func(l valueLine) any { return l })
	}
	w := bufio.NewWriter(a.Stdout)
	fmt.Fprintln(w, "series,t,value")
	for _, l := range lines {
		fmt.Fprintf(w, "%s,%d,%s\n", l.Series, l.T, strconv.FormatFloat(float64(l.Value), 'f', -1, 32))
	}
	return w.Flush()
}

func (a *app) importCommand() *cobra.Command {
	var flags fileFlags
	var region, as string
	var remove bool
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Give a region an earlier load history",
		Long: `Give a region the load history of another cluster or a monitoring system, so that it need not
wait two weeks for predictive scaling. Imported samples apply wherever the cluster has measured
none. They replace those of an earlier import of the same series.

The series are ` + strings.Join(admin.LoadSeries(), ", ") + `.
They are totals of the region, at most five minutes apart. Only the last five weeks are kept.

` + fileHelp,
		Example: "  edge-node forecast import fra.csv --region fra\n  edge-node forecast import grafana.csv --region fra --as sessions\n  edge-node forecast import --clear --region fra",
		RunE: func(cmd *cobra.Command, args []string) error {
			if as != "" && !slices.Contains(admin.LoadSeries(), as) {
				return cli.Usagef("invalid --as %q: must be one of %s", as, strings.Join(admin.LoadSeries(), ", "))
			}
			if remove {
				return a.connected(cmd.Context(), func(ctx context.Context, c admin.Caller) error { return a.clearImports(ctx, c, region, as) })
			}
			series, err := a.readSeries(cmd.Context(), args[0], &flags)
			if err != nil {
				return err
			}
			imports, err := planImport(series, region, as)
			if err != nil {
				return err
			}
			return a.connected(cmd.Context(), func(ctx context.Context, c admin.Caller) error { return a.importAll(ctx, c, imports) })
		},
	}
	flags.addTo(cmd)
	withFile := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if remove {
			return cli.NoArgs(cmd, args)
		}
		return withFile(cmd, args)
	}
	regionFlag(cmd, &region)
	cmd.Flags().BoolVar(&remove, "clear", false, "read no file, and remove the imported samples of all series, or of the one named by --as")
	cmd.Flags().StringVar(&as, "as", "", "import the file's only series under this name, such as sessions")
	cli.Must(cmd.RegisterFlagCompletionFunc("as", cobra.FixedCompletions(admin.LoadSeries(), cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// planImport checks all series before the first is sent.
func planImport(series []seriescsv.Series, region, as string) (imports []admin.ImportLoadArgs, err error) {
	if as != "" && len(series) > 1 {
		return nil, fmt.Errorf("--as needs a file with one series, but this one has %d", len(series))
	}
	for _, s := range series {
		if as != "" {
			s.Name = as
		}
		if !slices.Contains(admin.LoadSeries(), s.Name) {
			return nil, fmt.Errorf("a cluster has no series %q; name it one of %s, or use --as", s.Name, strings.Join(admin.LoadSeries(), ", "))
		}
		if step := backtest.Step(s.Samples); step > admin.LoadStep {
			return nil, fmt.Errorf("the samples of %q are %s apart; export them with a step of at most %s", s.Name, formatDuration(step), formatDuration(admin.LoadStep))
		}
		if i := slices.IndexFunc(s.Samples, func(x forecast.Sample) bool { return x.Value < 0 || x.Value > math.MaxFloat32 }); i >= 0 {
			return nil, fmt.Errorf("%g, the value of %q at %s, is not a load", s.Samples[i].Value, s.Name, s.Samples[i].Time.Format(time.RFC3339))
		}
		imports = append(imports, admin.ImportLoadArgs{Series: s.Name, Region: region, Samples: onGrid(s.Samples)})
	}
	return imports, nil
}

// onGrid returns the last five weeks of the samples. Each step gets the sample nearest to it, as
// if a node had measured then.
func onGrid(samples []forecast.Sample) admin.LoadRange {
	slotOf := func(s forecast.Sample) int64 { return s.Time.Round(admin.LoadStep).Unix() / stepSeconds }
	last := slotOf(samples[len(samples)-1])
	first := max(slotOf(samples[0]), last+1-int64(admin.LoadRetention/admin.LoadStep))
	values := slices.Repeat(admin.LoadValues{float32(math.NaN())}, int(last-first+1))
	distances := slices.Repeat([]time.Duration{admin.LoadStep}, len(values))
	for _, s := range samples {
		if i, distance := slotOf(s)-first, s.Time.Sub(s.Time.Round(admin.LoadStep)).Abs(); i >= 0 && distance < distances[i] {
			values[i], distances[i] = float32(s.Value), distance
		}
	}
	return admin.LoadRange{Start: first * stepSeconds, Values: values}
}

func (a *app) importAll(ctx context.Context, c admin.Caller, imports []admin.ImportLoadArgs) error {
	for _, args := range imports {
		done, err := call(ctx, c, admin.ImportLoad, args)
		switch {
		case err != nil:
			return fmt.Errorf("import %s: %w", args.Series, err)
		case a.JSON:
			err = a.PrintJSON(done)
		default:
			_, err = fmt.Fprintf(a.Stdout, "%s: imported %s into region %s, stored on %s\n",
				args.Series, cli.Plural(done.Samples, "sample"), cli.Printable(done.Region), cli.Plural(done.Copies, "node"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// clearImports replaces the imports of a region, or only that of one series, with empty ones.
func (a *app) clearImports(ctx context.Context, c admin.Caller, region, only string) error {
	for _, series := range admin.LoadSeries() {
		if only != "" && series != only {
			continue
		}
		done, err := call(ctx, c, admin.ImportLoad, admin.ImportLoadArgs{Series: series, Region: region})
		switch {
		case err != nil:
			return fmt.Errorf("clear %s: %w", series, err)
		case a.JSON:
			err = a.PrintJSON(done)
		default:
			_, err = fmt.Fprintf(a.Stdout, "%s: region %s now has no imported samples\n", series, cli.Printable(done.Region))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
