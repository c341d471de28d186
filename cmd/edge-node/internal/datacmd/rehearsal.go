package datacmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const rehearseHelp = "turn off pushes, hooks, bots, functions and scheduled messages; needs a new cluster"

const liveHelp = "start pushes, mails, hooks, bots, functions and scheduled messages; stop the original cluster first"

// needsChoice refuses a restore that would start effects. Neither flag can be the default: a drill must reach
// no user, and a recovery must not stay silent.
func needsChoice(e backup.Effects) error {
	return cli.Usagef("nothing was restored, because the backup would start %s: pass --rehearse if the original "+
		"cluster is still in use, or --live if this cluster replaces it", describeEffects(e))
}

// chooseEffects applies --live to the options.
func chooseEffects(o *backup.RestoreOptions, live bool) error {
	if live && o.Rehearse {
		return cli.Usagef("--live and --rehearse cannot be used together")
	}
	o.RefuseEffects = !live && !o.Rehearse
	return nil
}

// describeEffects lists the counts that are not zero.
func describeEffects(e backup.Effects) string {
	var parts []string
	add := func(n int, noun string) {
		if n > 0 {
			parts = append(parts, cli.Plural(n, noun))
		}
	}
	add(e.PushDevices, "push device")
	add(e.Webhooks, "webhook")
	add(e.Bots, "bot")
	add(e.Functions, "function")
	add(e.ScheduledMessages, "scheduled message")
	add(e.EmailRelays, "email relay")
	add(e.Logins, "single sign-on")
	return strings.Join(parts, ", ")
}

// warnStarting says what an ordinary restore starts, while the operator can still interrupt it.
func (a *app) warnStarting(e backup.Effects) {
	if list := describeEffects(e); list != "" {
		a.Warn("the end of this restore starts " + list)
	}
}

func (a *app) printRehearsal(done *backup.Restored) {
	if !done.Rehearsal {
		return
	}
	line := "rehearsal: the cluster has no outgoing effects"
	if list := describeEffects(done.Effects); list != "" {
		line += "; not started: " + list
	}
	fmt.Fprintln(a.Stdout, line)
	fmt.Fprintln(a.Stdout, `to put this cluster into use, stop the original and run "edge-node backup end-rehearsal"`)
}

func (a *app) backupEndRehearsalCommand() *cobra.Command {
	return &cobra.Command{
		Use: "end-rehearsal", Short: "Turn on the outgoing effects of a cluster that rehearses a restore",
		Long: `Put a cluster into use that was restored with --rehearse. Stop the original cluster first.

Overdue scheduled messages are sent at once, even if their authors have cancelled them
since the backup. Webhooks, push, bots and functions catch up with the messages that were
sent during the rehearsal. The cluster cannot begin a rehearsal again.`,
		Example: "  edge-node backup end-rehearsal --context spare",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ended, err := cli.CallOp(cmd.Context(), a.App, admin.EndRehearsal, admin.NoArgs{})
			switch {
			case err != nil:
			case a.JSON:
				err = a.PrintJSON(map[string]any{"ended": ended})
			case ended:
				_, err = fmt.Fprintln(a.Stdout, "the rehearsal has ended: outgoing effects are on")
			default:
				_, err = fmt.Fprintln(a.Stdout, "the cluster does not rehearse a restore")
			}
			return err
		},
	}
}
