// Package forecastcmd implements the command forecast, which shows a cluster's load forecasts and
// tries the same models on recorded series.
package forecastcmd

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	cmd := a.showCommand()
	cmd.AddCommand(a.backtestCommand(), a.anomaliesCommand(), a.exportCommand(), a.importCommand())
	return []*cobra.Command{cmd}
}

// connected calls run with an operator's connection. Each call has its own time limit, because
// their number grows with the regions.
func (a *app) connected(ctx context.Context, run func(context.Context, admin.Caller) error) error {
	c, err := a.DialOperator(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return run(ctx, c)
}

func call[A, R any](ctx context.Context, c admin.Caller, op admin.Op[A, R], args A) (R, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, cli.QueryTimeout, fmt.Errorf("timed out after %v", cli.QueryTimeout))
	defer cancel()
	return op.Call(ctx, c, args)
}

const day = 24 * time.Hour

// formatDuration writes a duration as --horizon accepts it, without zero parts.
func formatDuration(d time.Duration) string {
	if d > 0 && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// formatValue writes a number with about three significant digits, but whole thousands in full.
func formatValue(v float64) string {
	if size := math.Abs(v); size >= 100 && size < 1e9 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// figure formats a number that is NaN if it is unknown.
func figure(format string, v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return "-"
	}
	return fmt.Sprintf(format, v)
}

func percent(share float64) string { return figure("%.1f%%", 100*share) }
