package forecastcmd

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/seriescsv"
	"github.com/starling-im/starling/internal/textfile"
)

const fileHelp = `FILE is CSV, gzipped or not, or - for standard input. It has the columns series, t and value, or
a time column and a column per series, as Grafana exports it. Times are Unix seconds, Unix
milliseconds or dates. Rows may be in any order. Absent rows and empty cells are missing, not zero.`

// fileFlags settle what a file of series can leave open.
type fileFlags struct {
	decimal, dateOrder, zone string
}

// addTo makes cmd a command that reads FILE.
func (f *fileFlags) addTo(cmd *cobra.Command) {
	cmd.Args, cmd.ValidArgsFunction = cli.RequireArgs("FILE"), cli.CompleteFile("csv", "tsv", "gz")
	cmd.Flags().StringVar(&f.decimal, "decimal", "", "decimal separator, if the file leaves it open: point or comma")
	cmd.Flags().StringVar(&f.dateOrder, "date-order", "", "order of dates such as 01/02/2024, if the file leaves it open: dmy or mdy")
	cmd.Flags().StringVar(&f.zone, "time-zone", "", "time zone of dates that have no UTC offset, such as Europe/Berlin (default UTC)")
	for flag, values := range map[string][]string{"decimal": {"point", "comma"}, "date-order": {seriescsv.DayFirst, seriescsv.MonthFirst}, "time-zone": nil} {
		cli.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)))
	}
}

func (f *fileFlags) options() (o seriescsv.Options, err error) {
	switch f.decimal {
	case "":
	case "point", ".":
		o.Decimal = '.'
	case "comma", ",":
		o.Decimal = ','
	default:
		return o, cli.Usagef("invalid --decimal %q: must be point or comma", f.decimal)
	}
	if o.DateOrder = f.dateOrder; o.DateOrder != "" && o.DateOrder != seriescsv.DayFirst && o.DateOrder != seriescsv.MonthFirst {
		return o, cli.Usagef("invalid --date-order %q: must be %s or %s", f.dateOrder, seriescsv.DayFirst, seriescsv.MonthFirst)
	}
	if f.zone != "" {
		if o.Zone, err = time.LoadLocation(f.zone); err != nil {
			return o, cli.Usagef("invalid --time-zone %q: must be UTC or a zone such as Europe/Berlin", f.zone)
		}
	}
	return o, nil
}

// readSeries reads a file, or standard input for "-", and prints what the reader had to assume.
func (a *app) readSeries(ctx context.Context, path string, flags *fileFlags) ([]seriescsv.Series, error) {
	options, err := flags.options()
	if err != nil {
		return nil, err
	}
	name, in := "standard input", a.Stdin
	if path != "-" {
		f, err := textfile.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		name, in = path, f
	}
	r := interruptible(ctx, in)
	defer r.Close()
	file, err := seriescsv.Read(name, r, options)
	if err != nil {
		return nil, err
	}
	for _, note := range file.Notes {
		a.Warn(note)
	}
	return file.Series, nil
}

// interruptible returns a reader that fails once ctx ends, even while in waits for a terminal.
func interruptible(ctx context.Context, in io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}
