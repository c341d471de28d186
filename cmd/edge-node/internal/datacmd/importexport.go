package datacmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/download"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
	"github.com/starling-im/starling/internal/textfile"
)

// exportFlags are the flags of import that apply only to Slack and Mattermost exports.
type exportFlags struct {
	table, userID, roomPrefix   string
	private, deleteMissing      bool
	publicTeams                 string
	skipFailed, invite          bool
	folder, tokenFile, networks string
}

var userIDSources = []string{usermap.ByUsername, usermap.ByEmail, usermap.ByID}

func (f *exportFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.table, "users", "", "CSV file with the columns old and new, which maps an export's users to user IDs")
	cmd.Flags().StringVar(&f.userID, "user-id", "", "what becomes the ID of an export's user: username (the default without --users), email or id")
	cmd.Flags().StringVar(&f.roomPrefix, "room-prefix", "", "prefix for the room IDs of an export's channels")
	cmd.Flags().BoolVar(&f.private, "private", false, "make an export's public channels private too")
	cmd.Flags().StringVar(&f.publicTeams, "public-teams", "", "teams whose public channels stay public although some users are not in them: all, none, or names with commas")
	cmd.Flags().BoolVar(&f.skipFailed, "skip-failed-downloads", false, "go on even if many downloads in a row fail; a later import adds those files")
	cli.Must(cmd.RegisterFlagCompletionFunc("public-teams", cobra.FixedCompletions([]string{"all", "none"}, cobra.ShellCompDirectiveNoFileComp)))
	cmd.Flags().BoolVar(&f.deleteMissing, "delete-missing", false, "delete the messages of earlier imports that the export lacks; list them first with --dry-run")
	cmd.Flags().BoolVar(&f.invite, "invite", false, "mail invitations to an export's active members who never signed in")
	cmd.Flags().StringVar(&f.folder, "download", "", "download a Slack export's files and avatars into this folder, and import them")
	cmd.Flags().StringVar(&f.tokenFile, "slack-token-file", "", "file with a Slack token that has the scope files:read, if the export's links need one")
	cmd.Flags().StringVar(&f.networks, "download-networks", "", "private networks that --download may reach, separated by commas, such as 10.1.0.0/16")
	cli.Must(cmd.MarkFlagDirname("download"))
	cli.Must(cmd.MarkFlagFilename("slack-token-file"))
	cli.Must(cmd.RegisterFlagCompletionFunc("download-networks", cobra.NoFileCompletions))
	cli.Must(cmd.MarkFlagFilename("users", "csv", "tsv"))
	cli.Must(cmd.RegisterFlagCompletionFunc("user-id", cobra.FixedCompletions(userIDSources, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("room-prefix", cobra.NoFileCompletions))
}

// openImport opens the input. The source is nil for a folder, and the export is nil for a file of events.
func (a *app) openImport(ctx context.Context, path string) (*importer.Source, *importer.Export, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && path != "-" {
		export, err := importer.OpenFolder(path)
		return nil, export, err
	}
	src, err := importer.Open(ctx, path, a.Stdin)
	if err != nil {
		return nil, nil, err
	}
	export, err := importer.OpenExport(src)
	if err != nil {
		return nil, nil, errors.Join(err, src.Close())
	}
	return src, export, nil
}

func (a *app) importExport(ctx context.Context, o *importOptions, x *importer.Export, opts importer.Options, connect func() (*client.Client, error)) error {
	defer x.Close()
	downloads, err := o.export.downloads()
	if err != nil {
		return err
	}
	plan, err := a.planExport(ctx, o.export, x, opts, downloads)
	if err != nil {
		return fmt.Errorf("nothing was imported: %s", cli.Printable(err.Error()))
	}
	warning, err := checkCluster(ctx, o.dryRun, connect, func(c *client.Client) error {
		defer a.ShowProgress("import", x.Progress)()
		return x.Check(ctx, c)
	})
	if warning != "" {
		plan.Warnings = append(plan.Warnings, warning)
	}
	for _, warning := range plan.Warnings {
		a.Warn(cli.Printable(warning))
	}
	if err != nil {
		return err
	}
	if o.export.invite {
		plan.Invitations = x.PlanInvitations()
	}
	if o.dryRun {
		return a.printPlan(plan)
	}
	c, err := connect()
	if err != nil {
		return err
	}
	stop := a.ShowProgress("import", x.Progress)
	result, err := x.Send(ctx, c)
	stop()
	if errors.Is(err, importer.ErrConflict) {
		return err
	}
	if result.LeftOut, result.Changed = plan.LeftOut, plan.Changed; !a.JSON {
		a.printLosses(plan)
	}
	if err != nil || !o.export.invite {
		return a.reportImport(result, err)
	}
	return a.inviteImported(ctx, c, x, plan.Invitations, result)
}

// inviteImported reports an import, and the invitations that it mails. It mails none after an incomplete
// import, which may not have restricted its guests yet.
func (a *app) inviteImported(
	ctx context.Context, c *client.Client, x *importer.Export, invitations []importer.Invitation, result importer.Result,
) error {
	if result.Failures > 0 {
		return fmt.Errorf("%w, so nobody was invited", a.reportImport(result, nil))
	}
	stop := a.ShowProgress("import", x.Progress)
	err := x.Invite(ctx, c, invitations)
	stop()
	result.Invitations = invitations
	return errors.Join(a.reportImport(result, nil), a.printInvitations(invitations, "mailed"), err)
}

// printInvitations prints nothing with --json, where the invitations are a part of the result.
func (a *app) printInvitations(invitations []importer.Invitation, success string) error {
	if a.JSON || len(invitations) == 0 {
		return nil
	}
	return cli.PrintTable(a.App, invitations, "USER EMAIL INVITATION", func(i importer.Invitation) []any {
		outcome := success
		switch {
		case i.Skipped != "":
			outcome = "skipped: " + i.Skipped
		case i.Failed != "":
			outcome = "failed: " + i.Failed
		}
		return []any{cli.Printable(i.User), cli.Printable(i.Email), cli.Printable(outcome)}
	})
}

// checkCluster runs the check that precedes an import. A dry run also works while the cluster is down, with a warning.
func checkCluster(ctx context.Context, dryRun bool, connect func() (*client.Client, error), check func(*client.Client) error) (warning string, _ error) {
	c, err := connect()
	if err == nil {
		err = check(c)
	}
	switch {
	case err == nil, errors.Is(err, importer.ErrConflict), ctx.Err() != nil:
		return "", err
	case dryRun:
		return "cannot check for conflicts with existing rooms: " + err.Error(), nil
	}
	return "", fmt.Errorf("nothing was imported: %w", err)
}

var slackToken = regexp.MustCompile(`^xox[\w.%+/=-]+$`)

// downloads returns the folder of --download, or nil.
func (f *exportFlags) downloads() (*download.Folder, error) {
	if f.folder == "" {
		if f.tokenFile != "" || f.networks != "" {
			return nil, cli.Usagef("--slack-token-file and --download-networks need --download")
		}
		return nil, nil
	}
	if info, err := os.Stat(f.folder); err == nil && !info.IsDir() {
		return nil, cli.Usagef("invalid --download %q: must be a folder", f.folder)
	}
	var networks []netip.Prefix
	for text := range strings.FieldsSeq(strings.ReplaceAll(f.networks, ",", " ")) {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, cli.Usagef("invalid --download-networks %q: must be networks such as 10.1.0.0/16", text)
		}
		networks = append(networks, network)
	}
	token := ""
	if f.tokenFile != "" {
		text, err := textfile.Read(f.tokenFile)
		if err != nil {
			return nil, err
		}
		if token = strings.TrimSpace(string(text)); !slackToken.MatchString(token) {
			return nil, cli.Usagef("invalid --slack-token-file %q: must contain only a Slack token, which starts with xox", f.tokenFile)
		}
	}
	transport, err := download.Guarded(networks)
	return download.New(f.folder, token, transport), err
}

func (a *app) planExport(ctx context.Context, f exportFlags, x *importer.Export, opts importer.Options, downloads *download.Folder) (_ *importer.Plan, err error) {
	users := usermap.Rules{By: f.userID}
	if f.table != "" {
		if users.Table, err = usermap.ReadTable(f.table); err != nil {
			return nil, err
		}
	}
	defer a.ShowProgress("import", x.Progress)()
	return x.Plan(ctx, importer.ExportOptions{
		Options: opts, Users: users, RoomPrefix: f.roomPrefix, Private: f.private, PublicTeams: f.publicTeams,
		Downloads: downloads, SkipFailedDownloads: f.skipFailed, DeleteMissing: f.deleteMissing,
	})
}

func (a *app) printPlan(p *importer.Plan) error {
	if a.JSON {
		return a.PrintJSON(p)
	}
	usersErr := cli.PrintTable(a.App, p.Users, "OLD NEW NAME EMAIL", func(u importer.User) []any {
		return []any{cli.Printable(u.Old), cli.Printable(u.New), cli.Printable(u.Name), cli.Printable(u.Email)}
	})
	fmt.Fprintln(a.Stdout)
	roomsErr := cli.PrintTable(a.App, p.Access, "ROOM MESSAGES FILES OWNER READERS", func(r *importer.Room) []any {
		readers := "all users of the app"
		if !r.Public {
			readers = "only " + strings.Join(r.Members, ", ")
		}
		return []any{cli.Printable(r.ID), r.Messages, r.Files, cli.Printable(r.Owner), cli.Printable(readers)}
	})
	fmt.Fprintln(a.Stdout)
	missingErr := a.printMissing(p.Missing)
	invitationsErr := a.printInvitations(p.Invitations, "to be mailed, unless the account is in use")
	a.printLosses(p)
	if p.New != p.Events {
		fmt.Fprintf(a.Stdout, "new since the earlier import: %s\n", cli.Plural(p.New, "event"))
	}
	return errors.Join(usersErr, roomsErr, missingErr, invitationsErr, a.printValid(p.Summary))
}

func (a *app) printMissing(missing []importer.MissingMessage) error {
	if len(missing) == 0 {
		return nil
	}
	fmt.Fprintln(a.Stdout, "imported earlier, but missing from this export:")
	err := cli.PrintTable(a.App, missing, "ROOM SEQ TIME USER TEXT", func(m importer.MissingMessage) []any {
		text := strings.Join(strings.Fields(m.Preview), " ")
		return []any{cli.Printable(m.Room), m.Seq, time.UnixMilli(m.TS).UTC().Format(time.RFC3339), cli.Printable(m.User), cli.Printable(text)}
	})
	fmt.Fprintln(a.Stdout)
	return err
}

func (a *app) printLosses(p *importer.Plan) {
	list := func(label string, counts map[string]int) {
		for _, what := range slices.Sorted(maps.Keys(counts)) {
			fmt.Fprintf(a.Stdout, "%s: %s (%d)\n", label, what, counts[what])
		}
	}
	list("left out", p.LeftOut)
	list("changed", p.Changed)
}
