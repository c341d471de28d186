package appcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConfineFailures is the number of rooms that may fail to move before their group is given up.
	maxConfineFailures = 1000
	// maxConfineRetries is how many requests for one group may fail in a row, confineRetryDelay apart.
	maxConfineRetries, confineRetryDelay = 5, time.Second
	// confineProgressInterval is the time between two lines of progress.
	confineProgressInterval = 10 * time.Second
	// maxListedGroups limits the unchecked groups that are named.
	maxListedGroups = 10
)

const fewerCopiesHelp = "accept that rooms no longer survive the failure of a node"

// confineResult is the JSON output of "apps confine". Its plan describes what is left.
type confineResult struct {
	admin.ConfinePlan
	Moved int `json:"moved"`
}

func (a *app) appsConfineCommand() *cobra.Command {
	var request admin.ConfineArgs
	cmd := &cobra.Command{
		Use: "confine APP", Short: "Move the rooms that break a residency rule",
		Long: `Move an app's rooms that are older than their residency rule to groups with that rule's
restrictions. A new rule does that by itself, but one from release 0.7.0 or earlier does not.
The rooms stay available. With --homes, first add a last rule '*' that allows only the app's
home regions, and the groups that it needs.

The command prints its plan, and starts without a prompt. If rooms would no longer survive
the failure of a node, it changes nothing unless you pass --fewer-copies. It fails if
rooms are left or a group could not be checked. You can interrupt and repeat it.`,
		Example: "  edge-node apps confine demo --dry-run\n  edge-node apps confine shop --homes",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.App = args[0]
			result, err := a.confine(cmd.Context(), request)
			if a.JSON && result.Groups != nil {
				return errors.Join(err, a.PrintJSON(result))
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&request.Homes, "homes", false, "also keep all other rooms in the app's home regions")
	cmd.Flags().BoolVar(&request.FewerCopies, "fewer-copies", false, fewerCopiesHelp)
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "only print the plan")
	return cmd
}

func (a *app) confine(ctx context.Context, request admin.ConfineArgs) (result confineResult, err error) {
	preview := request
	preview.DryRun = true
	if result.ConfinePlan, err = cli.CallOp(ctx, a.App, admin.Confine, preview); err != nil {
		return result, err
	}
	a.say(misplacedLines(result.ConfinePlan)...)
	a.say(noteLines("Note: ", result.Notes)...)
	if len(result.Blockers) == 0 && request.DryRun {
		a.say("This is only a preview. Nothing was changed.")
		return result, nil
	}
	if len(result.Blockers) == 0 && request.Homes {
		if result.ConfinePlan, err = cli.CallOp(ctx, a.App, admin.Confine, request); err != nil {
			return result, err
		}
	}
	if len(result.Blockers) > 0 {
		a.say(noteLines("Blocked: ", result.Blockers)...)
		return result, errors.New("the change is blocked, and nothing was changed")
	}
	return a.moveMisplaced(ctx, preview, result.ConfinePlan)
}

// moveMisplaced moves the rooms of a plan. preview is the request that finds what is left.
func (a *app) moveMisplaced(
	ctx context.Context, preview admin.ConfineArgs, plan admin.ConfinePlan,
) (result confineResult, err error) {
	result.ConfinePlan = plan
	// A second pass finds the rooms that were created or have moved during the first.
	for range 2 {
		for _, g := range result.Groups {
			result.Moved += a.confineGroup(ctx, preview.App, g.Group)
		}
		if result.ConfinePlan, err = cli.CallOp(ctx, a.App, admin.Confine, preview); err != nil {
			return result, err
		}
		if len(result.Groups) == 0 || len(result.Blockers) > 0 || result.Moved == 0 {
			break
		}
	}
	a.say(fmt.Sprintf("Moved %s.", roomCount(result.Moved)))
	if len(result.Groups) > 0 {
		a.say(misplacedLines(result.ConfinePlan)...)
		return result, errors.New("rooms may still break their rules: remove the causes above, and run this " +
			"command again")
	}
	if result.Moved > 0 {
		a.say("Their old copies are purged in the background. Replace older backups with a --full one.")
		a.say("Forwards, reports and scheduled messages from before the move stay where they are.")
	}
	return result, nil
}

// confineGroup moves the misplaced rooms of a group, and warns of what fails.
func (a *app) confineGroup(ctx context.Context, app string, group uint32) (moved int) {
	request, shown := admin.ConfineRoomsArgs{App: app, Group: group}, time.Now()
	var failed, retries int
	var reason string
	for done := false; !done && failed < maxConfineFailures; {
		progress, err := cli.CallOp(ctx, a.App, admin.ConfineRooms, request)
		var refusal *wire.Error
		isFinal := retries == maxConfineRetries || ctx.Err() != nil || errors.As(err, &refusal) && !refusal.Retryable
		if err != nil && isFinal {
			a.Warn(fmt.Sprintf("skipping the rest of group %d: %s", group, cli.ErrorLine(err)))
			break
		}
		if err != nil {
			retries++
			backoff.Sleep(ctx, confineRetryDelay)
			continue
		}
		moved, failed, retries = moved+progress.Moved, failed+progress.Failed, 0
		request.After, done = progress.After, progress.Done
		if reason == "" {
			reason = progress.Error
		}
		if time.Since(shown) >= confineProgressInterval {
			shown = time.Now()
			a.say(fmt.Sprintf("Group %d: moved %s so far.", group, roomCount(moved)))
		}
	}
	if failed > 0 {
		a.Warn(cli.Printable(fmt.Sprintf("%s of group %d did not move, such as %s", roomCount(failed), group, reason)))
	}
	return moved
}

// misplacedLines names the rooms of a plan, and the groups that it could not check.
func misplacedLines(plan admin.ConfinePlan) (lines []string) {
	unchecked := slices.DeleteFunc(slices.Clone(plan.Groups), func(g admin.MisplacedGroup) bool {
		return g.Unchecked == ""
	})
	if plan.Rooms > 0 {
		names := fmt.Sprintf("%q", plan.Examples)
		if more := plan.Rooms - len(plan.Examples); more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		lines = append(lines, fmt.Sprintf("Older rooms that are stored against their rule (%d): %s", plan.Rooms, names))
	} else if len(unchecked) == 0 {
		lines = append(lines, "No room is stored against its rule.")
	}
	for i, g := range unchecked {
		if i == maxListedGroups {
			return append(lines, fmt.Sprintf("Not checked: %d more groups", len(unchecked)-i))
		}
		lines = append(lines, fmt.Sprintf("Not checked: group %d in %s, because %s", g.Group, g.Region, g.Unchecked))
	}
	return lines
}

func noteLines(label string, notes []admin.RegionNote) (lines []string) {
	for _, note := range notes {
		lines = append(lines, label+strings.Join(append([]string{note.Text}, note.Commands...), " "))
	}
	return lines
}

func roomCount(n int) string {
	if n == 1 {
		return "1 room"
	}
	return fmt.Sprintf("%d rooms", n)
}

// say prints lines, unless the output is JSON.
func (a *app) say(lines ...string) {
	for _, line := range lines {
		if !a.JSON {
			fmt.Fprintln(a.Stdout, cli.Printable(line))
		}
	}
}

// putRule shows the effects of a residency rule before it stores it, and then waits for the older rooms to move.
func (a *app) putRule(ctx context.Context, request admin.PutRuleArgs, dryRun bool) error {
	var plan admin.ConfinePlan
	if restricts := len(request.Allow)+len(request.Forbid) > 0; restricts || dryRun {
		var err error
		plan, err = cli.CallOp(ctx, a.App, admin.PlanRule, request)
		if wire.Code(err) == wire.CodeNotFound && !dryRun { // a node of 0.7.0 cannot plan; an unknown app fails below too
			return a.putRuleUnplanned(ctx, request)
		}
		if err != nil {
			return err
		}
		a.say(misplacedLines(plan)...)
		a.say(noteLines("Note: ", plan.Notes)...)
	}
	if dryRun {
		a.say(noteLines("Blocked: ", plan.Blockers)...)
		a.say("This is only a preview. Nothing was changed.")
		if a.JSON {
			return a.PrintJSON(plan)
		}
		return nil
	}
	if _, err := a.rules(ctx, admin.PutRule.Query(request)); err != nil || len(plan.Groups) == 0 {
		return err
	}
	preview := admin.ConfineArgs{App: request.App, FewerCopies: true, DryRun: true}
	if _, err := a.moveMisplaced(ctx, preview, plan); err != nil {
		a.Warn("the rule is in force, but some older rooms have not moved, and below feature level 8 a restart " +
			"ends their background moves; to finish them, run " +
			shellcmd.Format("edge-node apps confine %s", request.App))
	}
	return nil
}

// putRuleUnplanned is putRule for a node of release 0.7.0, which moves no room by itself.
func (a *app) putRuleUnplanned(ctx context.Context, request admin.PutRuleArgs) error {
	confine := admin.ConfineArgs{App: request.App, FewerCopies: request.FewerCopies}
	request.FewerCopies, request.Exception = false, false
	if _, err := a.rules(ctx, admin.PutRule.Query(request)); err != nil {
		return err
	}
	if _, err := a.confine(ctx, confine); err != nil {
		return fmt.Errorf("the rule is stored, but older rooms need %s: %w",
			shellcmd.Format("edge-node apps confine %s", request.App), err)
	}
	return nil
}

// confineNewApp keeps a new app's rooms off the lenders outside its homes, and says what that means. It accepts
// fewer copies, because the operator reads the warning before the app has any data.
func (a *app) confineNewApp(ctx context.Context, app string) {
	plan, err := cli.CallOp(ctx, a.App, admin.Confine, admin.ConfineArgs{App: app, New: true, FewerCopies: true})
	if err != nil {
		a.Warn(fmt.Sprintf("the app's rooms can have copies outside its homes until you run %s: %s",
			shellcmd.Format("edge-node apps confine %s --homes", app), cli.ErrorLine(err)))
	}
	for _, line := range noteLines("", plan.Notes) {
		a.Warn(line)
	}
}
