package appcmd

import (
	"crypto/rand"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) appsQuotaCommand() *cobra.Command {
	var connections, sends, egress, stored, files, fileSize, tokens uint64
	cmd := &cobra.Command{
		Use: "quota [APP]", Short: "Show or set app quotas",
		Long: `Show the cluster-wide quotas of one app or all apps. Use flags to set quotas. Quotas
that you omit keep their values, and 0 removes a quota. Changes take effect almost
immediately.

An app that exceeds a quota does not affect other apps. Its clients get these errors:

  rate_limited   too many sends; the error includes a retry delay
  too_many       too many connections, or too much stored data
  too_large      the file exceeds the size limit

When an app has used its tokens for the day, its bots answer with an error until 00:00 UTC.`,
		Example: "  edge-node apps quota\n  edge-node apps quota shop --connections 10000 --sends 500\n  edge-node apps quota shop --egress 0",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			var set []string
			for _, f := range []struct {
				name string
				is   uint64
			}{{"connections", connections}, {"sends", sends}, {"egress", egress}, {"stored", stored}, {"files", files}, {"file-size", fileSize}, {"tokens", tokens}} {
				if !cmd.Flags().Changed(f.name) {
					continue
				}
				if len(args) == 0 {
					return cli.Usagef("missing APP; usage: edge-node apps quota APP --%s %d", f.name, f.is)
				}
				set = append(set, fmt.Sprintf("%s=%d", strings.ReplaceAll(f.name, "-", "_"), f.is))
			}
			ask := func() ([]byte, error) { return a.appSettings(cmd.Context(), args) }
			if len(set) > 0 {
				ask = func() ([]byte, error) {
					return a.Query(cmd.Context(), admin.SetApp.Query(admin.SetAppArgs{ID: rand.Text(), App: args[0], Settings: set}))
				}
			}
			answer, err := ask()
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "APP CONNECTIONS SENDS/S EGRESS_B/S STORED FILES_B FILE_SIZE TOKENS/DAY", func(i starling.AppInfo) []any {
				return []any{i.App, orAny(i.Quota.Connections), orAny(i.Quota.Sends), orAny(i.Quota.Egress), orAny(i.Quota.Stored), orAny(i.Quota.Files), orAny(i.Quota.FileSize), orAny(i.Quota.Tokens)}
			})
		},
	}
	f := cmd.Flags()
	f.Uint64Var(&connections, "connections", 0, "maximum concurrent connections")
	f.Uint64Var(&sends, "sends", 0, "maximum messages and other sends per second")
	f.Uint64Var(&egress, "egress", 0, "maximum bytes per second sent to clients")
	f.Uint64Var(&stored, "stored", 0, "maximum number of stored events")
	f.Uint64Var(&files, "files", 0, "maximum total size of all files, in bytes")
	f.Uint64Var(&fileSize, "file-size", 0, "maximum size of one file, in bytes")
	f.Uint64Var(&tokens, "tokens", 0, "maximum model tokens per UTC day, input and output together")
	return cmd
}

func orAny(quota uint64) any {
	if quota == 0 {
		return "any"
	}
	return quota
}

func (a *app) appsUsageCommand() *cobra.Command {
	var since string
	cmd := &cobra.Command{
		Use: "usage [APP]", Short: "Show app usage for billing",
		Long: `Show the cluster-wide usage of one app or all apps since the first day of this month.
--since selects another day in the last three months. Days are in UTC.

Nodes share their counters within a minute, so the totals include offline nodes. A node
that crashes loses its last 5 seconds of usage data.`,
		Example: "  edge-node apps usage\n  edge-node apps usage shop --since 2026-11-01 --json",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			if since == "" {
				since = time.Now().UTC().Format("2006-01") + "-01"
			}
			answer, err := collectPages(cmd.Context(), a, admin.Usage, func(last admin.UsageInfo) admin.UsageArgs {
				return admin.UsageArgs{Since: since, App: strings.Join(args, ""), After: last.App}
			})
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "APP MESSAGES DELIVERIES BYTES_OUT PEAK CONNECTION_HOURS API_CALLS HOOK_CALLS STORED STORED_BYTES FILE_BYTES INPUT_TOKENS OUTPUT_TOKENS", func(u admin.UsageInfo) []any {
				return []any{u.App, u.Messages, u.Deliveries, u.BytesOut, u.PeakConnections, math.Round(u.ConnectionHours*100) / 100, u.APICalls, u.HookCalls, u.StoredEvents, u.StoredBytes, u.FileBytes, u.InputTokens, u.OutputTokens}
			})
		},
	}
	cmd.Flags().StringVar(&since, "since", "", "first day to include, such as 2026-11-01 (default: the first day of this month)")
	return cmd
}
