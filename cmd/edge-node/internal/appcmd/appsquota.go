package appcmd

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) appsQuotaCommand() *cobra.Command {
	var connections, sends, egress, stored, files, fileSize, tokens, calls, steps, memory uint64
	cmd := &cobra.Command{
		Use: "quota [APP]", Short: "Show or set app quotas",
		Long: `Show the cluster-wide quotas of one app or all apps. Use flags to set quotas. Quotas
that you omit keep their values, and 0 removes a quota. Changes take effect almost
immediately.

An app that exceeds a quota does not affect other apps. Its clients get these errors:

  rate_limited   too many sends; the error includes a retry delay
  too_many       too many connections, or too much stored data
  too_large      the file exceeds the size limit

When an app has used its tokens for the day, its bots answer with an error until 00:00 UTC.
When it has used a quota of functions, none of its functions runs until then.`,
		Example: "  edge-node apps quota\n  edge-node apps quota shop --connections 10000 --sends 500\n  edge-node apps quota shop --egress 0",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			var set []string
			for _, f := range []struct {
				name string
				is   uint64
			}{
				{"connections", connections}, {"sends", sends}, {"egress", egress}, {"stored", stored}, {"files", files}, {"file-size", fileSize},
				{"tokens", tokens}, {"function-calls", calls}, {"function-steps", steps}, {"function-memory", memory},
			} {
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
			return cli.ShowTable(a.App, answer, "APP CONNECTIONS SENDS/S EGRESS_B/S STORED FILES_B FILE_SIZE TOKENS/DAY FN_CALLS/DAY FN_STEPS/DAY FN_MIB_S/DAY", func(i starling.AppInfo) []any {
				return []any{i.App, orAny(i.Quota.Connections), orAny(i.Quota.Sends), orAny(i.Quota.Egress), orAny(i.Quota.Stored), orAny(i.Quota.Files), orAny(i.Quota.FileSize), orAny(i.Quota.Tokens),
					orAny(i.Quota.FunctionCalls), orAny(i.Quota.FunctionSteps), orAny(i.Quota.FunctionMemory)}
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
	f.Uint64Var(&calls, "function-calls", 0, "maximum runs of functions per UTC day")
	f.Uint64Var(&steps, "function-steps", 0, "maximum computation steps of functions per UTC day")
	f.Uint64Var(&memory, "function-memory", 0, "maximum memory-time of functions per UTC day, in MiB-seconds")
	return cmd
}

func orAny(quota uint64) any {
	if quota == 0 {
		return "any"
	}
	return quota
}
