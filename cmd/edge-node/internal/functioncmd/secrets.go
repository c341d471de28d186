package functioncmd

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

// maxSecretFileBytes bounds what is read as a secret. The node has a lower limit.
const maxSecretFileBytes = 64 << 10

func (a *app) secretsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "secrets", Short: "Manage the secrets of a function",
		Long: `Manage the secrets of a function, which reads them with ctx.secret(NAME).
They are encrypted on the nodes' disks, and no command shows their values.`,
		Example: "  edge-node functions secrets set demo weather API_KEY --file key.txt",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.setSecretCommand(), a.listSecretsCommand(), a.deleteSecretCommand())
	return cmd
}

func (a *app) setSecretCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "set APP NAME SECRET", Aliases: []string{"put"}, Short: "Add or replace a secret",
		Long: `Add or replace a secret of a deployed function. The value comes from standard input
or from a file, without its final line breaks. A terminal does not show what you type.`,
		Example: "  edge-node functions secrets set demo weather API_KEY\n  edge-node functions secrets set demo weather API_KEY --file key.txt",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 3 || strings.Contains(argAt(args, 2), "=") { // the error must not repeat the value
				return cli.Usagef("the value of a secret cannot be an argument: pass it on standard input or with --file")
			}
			return cli.RequireArgs("APP", "NAME", "SECRET")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := a.readSecret(args[2], file)
			if err != nil {
				return err
			}
			f, err := cli.CallOp(cmd.Context(), a.App, admin.PutFunctionSecret, admin.PutFunctionSecretArgs{App: args[0], Name: args[1], Secret: args[2], Value: value})
			if err != nil {
				return err
			}
			return a.report(f, "set secret %s of %s", args[2], f.Name)
		},
	}
	cmd.Flags().StringVar(&file, "file", "-", `file that contains the value, or "-" for standard input`)
	return cmd
}

// readSecret reads the value of a secret from a file, or from standard input for "-".
func (a *app) readSecret(name, file string) (string, error) {
	var text []byte
	var err error
	if in, ok := a.Stdin.(*os.File); ok && file == "-" && term.IsTerminal(int(in.Fd())) {
		fmt.Fprintf(a.Stderr, "Value of %s: ", cli.Printable(name))
		text, err = term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(a.Stderr)
	} else {
		text, err = a.readText(file, maxSecretFileBytes)
	}
	value := strings.TrimRight(string(text), "\n")
	if err == nil && value == "" {
		err = fmt.Errorf("the value of secret %q is empty", name)
	}
	return value, err
}

// readText reads a text file, or standard input for "-".
func (a *app) readText(file string, limit int) ([]byte, error) {
	in, name := a.Stdin, "standard input"
	if file != "-" {
		f, err := textfile.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in, name = f, file
	}
	r, err := textfile.NewReader(name, in)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(text) > limit {
		return nil, fmt.Errorf("%s has more than %d bytes", name, limit)
	}
	return text, err
}

func (a *app) listSecretsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP NAME", Short: "List the names of a function's secrets",
		Long:    "List the names of a function's secrets.",
		Example: "  edge-node functions secrets list demo weather",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := cli.CallOp(cmd.Context(), a.App, admin.ShowFunction, admin.FunctionArgs{App: args[0], Name: args[1]})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(append([]string{}, f.SecretNames...))
			}
			return cli.PrintTable(a.App, f.SecretNames, "SECRET", func(name string) []any { return []any{cell(name)} })
		},
	}
}

func (a *app) deleteSecretCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP NAME SECRET", Short: "Delete a secret",
		Long:    "Delete a secret of a function.",
		Example: "  edge-node functions secrets delete demo weather API_KEY",
		Args:    cli.RequireArgs("APP", "NAME", "SECRET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			// The operation accepts an unknown name, so a typing error would leave the real secret in place.
			f, err := cli.CallOp(cmd.Context(), a.App, admin.ShowFunction, admin.FunctionArgs{App: args[0], Name: args[1]})
			if err != nil {
				return err
			}
			if !slices.Contains(f.SecretNames, args[2]) {
				return fmt.Errorf("function %q has no secret %q", f.Name, args[2])
			}
			f, err = cli.CallOp(cmd.Context(), a.App, admin.DeleteFunctionSecret, admin.DeleteFunctionSecretArgs{App: args[0], Name: args[1], Secret: args[2]})
			if err != nil {
				return err
			}
			return a.report(f, "deleted secret %s of %s", args[2], f.Name)
		},
	}
}
