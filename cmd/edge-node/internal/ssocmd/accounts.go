package ssocmd

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

func (a *app) transferCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "transfer [USER SUBJECT]", Short: "Bind users to other accounts at the provider",
		Long: `Give a user, with all conversations, to the account that has SUBJECT in its claim sub. The
user's devices are signed out, and their incoming webhooks stop. A refused login and
"edge-node sso try" show the subject.
If the account has another user, nobody can sign in as that one until you release,
transfer or erase it.

After a change of the provider, pass a CSV file with a user and a subject in each line.
It may begin with the line user,subject. Repeating a transfer changes nothing.`,
		Example: "  edge-node sso transfer ana@example.com 8f14e45f --app demo\n  edge-node sso transfer --file accounts.csv --app demo",
		Args:    cobra.ArbitraryArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 && file == "" {
				transfer := admin.BindAccountArgs{User: strings.TrimSpace(args[0]), Subject: strings.TrimSpace(args[1])}
				if err := checkSubject(transfer.Subject); err != nil {
					return cli.Usagef("%v", err)
				}
				return a.bind(cmd.Context(), "transferred", []admin.BindAccountArgs{transfer})
			}
			if len(args) > 0 || file == "" {
				return cli.Usagef("pass either USER and SUBJECT, or --file")
			}
			text, err := textfile.Read(file)
			if err != nil {
				return err
			}
			transfers, err := parseTransfers(text)
			if err != nil {
				return fmt.Errorf("%s: %w", file, err)
			}
			return a.bind(cmd.Context(), "transferred", transfers)
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "CSV file of users and subjects")
	cli.Must(cmd.MarkFlagFilename("file"))
	return cmd
}

// damagedCell matches what a spreadsheet makes of a long number or of a failed lookup.
var damagedCell = regexp.MustCompile(`^(\d([.,]\d+)?E\+\d+|#[A-Z/0-9]+[!?]?)$`)

func checkSubject(subject string) error {
	if subject == "" {
		return errors.New("the subject is empty")
	}
	if damagedCell.MatchString(subject) {
		return fmt.Errorf("the subject %q was damaged by a spreadsheet: format its column as text, and export it again", subject)
	}
	return nil
}

// parseTransfers reads the whole file first, so that a mistake in it changes nothing.
func parseTransfers(text []byte) (transfers []admin.BindAccountArgs, _ error) {
	r := csv.NewReader(bytes.NewReader(text))
	r.FieldsPerRecord, r.TrimLeadingSpace = -1, true
	if first, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n")); !bytes.Contains(first, []byte(",")) && bytes.Contains(first, []byte(";")) {
		r.Comma = ';' // as spreadsheets save it in many countries
	}
	users, subjects := map[string]int{}, map[string]int{} // their lines
	for {
		fields, err := r.Read()
		if errors.Is(err, io.EOF) && len(transfers) == 0 {
			return nil, errors.New("the file has no user")
		} else if errors.Is(err, io.EOF) {
			return transfers, nil
		} else if err != nil {
			return nil, err
		}
		line, _ := r.FieldPos(0)
		fields = append(fields, "")
		user, subject, rest := strings.TrimSpace(fields[0]), strings.TrimSpace(fields[1]), strings.TrimSpace(strings.Join(fields[2:], ""))
		isHeader := len(transfers) == 0 && strings.EqualFold(user+","+subject, "user,subject")
		switch {
		case isHeader, user+subject+rest == "":
		case user == "" || subject == "" || rest != "":
			return nil, fmt.Errorf("line %d must have a user and a subject, separated by a comma", line)
		case checkSubject(subject) != nil:
			return nil, fmt.Errorf("line %d: %w", line, checkSubject(subject))
		case users[user] != 0 && users[user] == subjects[subject]: // the same line again
		case users[user] != 0:
			return nil, fmt.Errorf("line %d repeats the user %q of line %d", line, user, users[user])
		case subjects[subject] != 0:
			return nil, fmt.Errorf("line %d repeats the subject %q of line %d", line, subject, subjects[subject])
		default:
			users[user], subjects[subject] = line, line
			transfers = append(transfers, admin.BindAccountArgs{User: user, Subject: subject})
		}
	}
}

func (a *app) releaseCommand() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "release [USER...]", Short: "Unbind users from their accounts at the provider",
		Long: `Unbind users, and sign their devices out. The next account that signs in with a user's ID
gets that user, with all conversations. To give a newcomer an empty user instead, erase
the old one. With --all, devices are signed out within 21 minutes.`,
		Example: "  edge-node sso release ana@example.com --app demo\n  edge-node sso release --all --app demo",
		Args:    cobra.ArbitraryArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, users []string) error {
			if all == (len(users) > 0) {
				return cli.Usagef("pass either USER or --all")
			}
			if all {
				if _, err := cli.CallOp(cmd.Context(), a.App, admin.ReleaseAccounts, admin.SSOArgs{App: a.target()}); err != nil {
					return err
				}
				return a.report(map[string]bool{"all": true}, "released all users")
			}
			var releases []admin.BindAccountArgs
			for _, user := range users {
				releases = append(releases, admin.BindAccountArgs{User: user})
			}
			return a.bind(cmd.Context(), "released", releases)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "release all users, as after a change of the provider")
	return cmd
}

// bind makes the changes in order. It skips unknown users, and stops at any other error.
func (a *app) bind(ctx context.Context, verb string, changes []admin.BindAccountArgs) error {
	if _, err := cli.CallOp(ctx, a.App, admin.SSO, admin.SSOArgs{App: a.target()}); err != nil {
		return err // so that not_found below is about a user
	}
	ended := a.BeforeEnding(ctx, accessend.Transfer, a.target())
	changed := false
	defer func() {
		if changed { // also after a failure, which earlier changes outlast
			ended.Print(ctx)
		}
	}()
	var unknown []string
	for i, change := range changes {
		change.App = a.target()
		if _, err := cli.CallOp(ctx, a.App, admin.BindAccount, change); wire.Code(err) == wire.CodeNotFound {
			unknown = append(unknown, change.User)
		} else if err != nil {
			return fmt.Errorf("%s %d of %d users, and stopped at %q: %w", verb, i-len(unknown), len(changes), change.User, err)
		} else {
			changed = true
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf("%s %d of %d users; the app has no user %q: IDs are case-sensitive, and a file's header must be user,subject",
			verb, len(changes)-len(unknown), len(changes), unknown)
	}
	return a.report(map[string]int{verb: len(changes)}, verb+" "+cli.Plural(len(changes), "user"))
}
