package appcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/usage/pricing"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/internal/textfile"
)

const usageColumns = "APP MESSAGES DELIVERIES BYTES_OUT PEAK CONNECTION_HOURS API_CALLS HOOK_CALLS STORED STORED_BYTES FILE_BYTES INPUT_TOKENS OUTPUT_TOKENS " +
	"FUNCTION_CALLS FUNCTION_STEPS FUNCTION_MIB_MS CALL_BYTES OTHER_EVENTS"

// unknown replaces a stored size that no node has measured, and what is computed from it.
const unknown = "unknown"

func (a *app) appsUsageCommand() *cobra.Command {
	var (
		since, until, priceFile string
		asCSV                   bool
	)
	cmd := &cobra.Command{
		Use: "usage [APP]", Short: "Show app usage or its cost",
		Long: `Show the cluster-wide usage of one app or all apps since the first day of this month.
--since and --until select other days in the last three months. Days are in UTC.

--prices shows the cost instead. Each line of the price file names an item, a price and a
unit, as in "egress: 0.09 per GB". Storage is priced at its current size, from the first day
on which the app was used.

MESSAGES counts messages, and OTHER_EVENTS read marks, reactions, edits and other writes.
A stored size and its cost are "unknown" until the nodes have measured it.

Nodes share their counters within a minute, so the totals include offline nodes. A node
that crashes loses its last 5 seconds of usage data.`,
		Example: "  edge-node apps usage\n  edge-node apps usage shop --since 2026-11-01 --json\n" +
			"  edge-node apps usage --prices prices.yaml --since 2026-11-01 --until 2026-11-30 --csv",
		Args: cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if asCSV && a.JSON {
				return cli.Usagef("use either --csv or --json")
			}
			var prices *pricing.Prices
			if cmd.Flags().Changed("prices") {
				if prices, err = readPrices(priceFile); err != nil {
					return err
				}
			}
			if since == "" {
				since = time.Now().UTC().Format("2006-01") + "-01"
			}
			answer, err := collectPages(cmd.Context(), a, usagereport.Op, func(last usagereport.Row) admin.UsageArgs {
				return admin.UsageArgs{Since: since, Until: until, App: strings.Join(args, ""), After: last.App}
			})
			if err != nil {
				return err
			}
			return a.showUsage(answer, prices, asCSV)
		},
	}
	f := cmd.Flags()
	f.StringVar(&since, "since", "", "first day to include, such as 2026-11-01 (default: the first day of this month)")
	f.StringVar(&until, "until", "", "last day to include (default: today)")
	f.StringVar(&priceFile, "prices", "", "show the cost according to this price `file`")
	f.BoolVar(&asCSV, "csv", false, "print CSV for a spreadsheet")
	cli.Must(cmd.MarkFlagFilename("prices"))
	return cmd
}

func readPrices(path string) (*pricing.Prices, error) {
	if path == "" {
		return nil, cli.Usagef("--prices needs the name of a price file")
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return pricing.Parse(path, string(text))
}

func usageRow(u usagereport.Row) []any {
	hours := strconv.FormatFloat(math.Round(u.ConnectionHours*100)/100, 'f', -1, 64)
	size := func(n uint64, isUnknown bool) any {
		if isUnknown {
			return unknown
		}
		return n
	}
	return []any{
		u.App, u.Messages, u.Deliveries, u.BytesOut, u.PeakConnections, hours, u.APICalls, u.HookCalls,
		size(u.StoredEvents, u.StoredUnknown), size(u.StoredBytes, u.StoredUnknown), size(u.FileBytes, u.FilesUnknown),
		u.InputTokens, u.OutputTokens, u.FunctionCalls, u.FunctionSteps, u.FunctionMiBMs, u.CallBytes, u.OtherEvents,
	}
}

// showUsage prints a JSON list of usagereport.Row, or its cost if prices is set.
func (a *app) showUsage(answer []byte, prices *pricing.Prices, asCSV bool) error {
	var usage []usagereport.Row
	if err := json.Unmarshal(answer, &usage); err != nil {
		return fmt.Errorf("invalid response from node: %w", err)
	}
	if slices.ContainsFunc(usage, func(u usagereport.Row) bool { return u.UnreachableNodes > 0 }) {
		a.Warn("the sizes of stored files and messages may be incomplete, because some nodes did not answer: see edge-node members")
	}
	if prices == nil && !asCSV {
		return cli.ShowTable(a.App, answer, usageColumns, usageRow)
	}
	if prices == nil {
		return writeCSV(a.Stdout, strings.Fields(strings.ToLower(usageColumns)), usage, usageRow)
	}
	costs, unpriced := []pricing.Cost{}, []string{}
	for _, u := range usage {
		if u.Until == "" { // from a node of the previous release
			u.Until = time.Now().UTC().Format(time.DateOnly)
		}
		c := prices.Cost(u.UsageInfo)
		costs, unpriced = append(costs, c), append(unpriced, c.Unpriced...)
	}
	if slices.Sort(unpriced); len(unpriced) > 0 {
		a.Warn(fmt.Sprintf("the totals leave out usage without a price: %s; write \"%s: 0\" for what is free", strings.Join(slices.Compact(unpriced), ", "), unpriced[0]))
	}
	if slices.ContainsFunc(costs, func(c pricing.Cost) bool { return c.Total == "" }) {
		a.Warn("a total is unknown, because a stored size is not measured yet: try again, or see edge-node doctor")
	}
	if slices.ContainsFunc(costs, chargesPastStorage) {
		a.Warn("storage is priced at today's size, which may differ from its size in this period")
	}
	switch {
	case a.JSON:
		return a.PrintJSON(costs)
	case asCSV:
		return writeCSV(a.Stdout, slices.Concat([]string{"app", "since", "until", "currency"}, prices.Items(), []string{"total"}), costs, func(c pricing.Cost) []any {
			row := []any{c.App, c.Since, c.Until, c.Currency}
			for _, l := range c.Lines {
				row = append(row, cmp.Or(l.Amount, unknown))
			}
			return append(row, cmp.Or(c.Total, unknown))
		})
	}
	return a.printCosts(costs)
}

// chargesPastStorage reports whether a cost has a price for storage, and starts before this month or ends before today.
func chargesPastStorage(c pricing.Cost) bool {
	now := time.Now().UTC()
	past := c.Since < now.Format("2006-01") || c.Until < now.Format(time.DateOnly)
	return past && slices.ContainsFunc(c.Lines, func(l pricing.Line) bool {
		return l.Item == "storage" || l.Item == "file_storage" || l.Item == "stored_events"
	})
}

// printCosts prints a row for each item that an app has used, and one for its total.
func (a *app) printCosts(costs []pricing.Cost) error {
	var rows [][]any
	for _, c := range costs {
		for _, l := range c.Lines {
			if l.Quantity != "0" {
				rows = append(rows, []any{c.App, l.Item, cmp.Or(l.Quantity, unknown), l.Unit, l.Price, cmp.Or(l.Amount, unknown)})
			}
		}
		total := unknown
		if c.Total != "" {
			total = strings.TrimSpace(c.Total + " " + c.Currency)
		}
		rows = append(rows, []any{c.App, "total", "", "", "", total})
	}
	return cli.PrintTable(a.App, rows, "APP ITEM QUANTITY UNIT PRICE AMOUNT", func(row []any) []any { return row })
}

// writeCSV writes rows whose first cell is a name that users chose. No other cell needs quotes.
func writeCSV[T any](to io.Writer, header []string, rows []T, row func(T) []any) error {
	var text strings.Builder
	text.WriteString(strings.Join(header, ",") + "\n")
	for _, r := range rows {
		cells := row(r)
		text.WriteString(textCell(fmt.Sprint(cells[0])))
		for _, cell := range cells[1:] {
			fmt.Fprintf(&text, ",%v", cell)
		}
		text.WriteString("\n")
	}
	_, err := io.WriteString(to, text.String())
	return err
}

// notText matches names that a spreadsheet may take for a formula, number, date or truth value.
var notText = regexp.MustCompile(`(?i)^(\PL|(true|false)$|(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sept?|oct(ober)?|nov|dec|(sept|nov|dec)ember)[-/. ]*\d[-/., \d]*$)`)

// textCell returns a CSV cell that stays text. It always has quotes, which encoding/csv would
// omit, because a spreadsheet that splits at semicolons could otherwise start a formula there.
func textCell(name string) string {
	if notText.MatchString(name) {
		name = "'" + name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
