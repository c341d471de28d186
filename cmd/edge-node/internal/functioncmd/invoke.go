package functioncmd

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) invokeCommand() *cobra.Command {
	var (
		user    cli.UserFlags
		request admin.CallFunctionArgs
	)
	cmd := &cobra.Command{
		Use: "invoke APP NAME [INPUT]", Aliases: []string{"call"}, Short: "Call a function and print its result",
		Long: `Call a function's onCall, and print the JSON that it returns. INPUT is JSON, or "-" to
read it from standard input; the default is null.

The call uses the function's state in --room, and sends its messages there. A second call
with the same --id returns the first result and has no further effects.`,
		Example: `  edge-node functions invoke demo counter --room lobby
  edge-node functions invoke demo poll '{"vote": 2}' --room lobby --as alice`,
		Args: optionalLast("APP", "NAME", "INPUT"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			user.App, request.Name = args[0], args[1]
			if request.Input, err = a.readInput(argAt(args, 2)); err != nil {
				return err
			}
			if request.ID == "" {
				request.ID = rand.Text()
			}
			c, err := a.DialActor(cmd, &user)
			if err != nil {
				return err
			}
			defer c.Close()
			result, err := callWithin(cmd.Context(), 4*cli.QueryTimeout, c, admin.CallFunction, request)
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(result)
			}
			var output bytes.Buffer
			if err := json.Compact(&output, result.Output); err != nil {
				return err
			}
			_, err = fmt.Fprintln(a.Stdout, printableJSON(output.Bytes()))
			return err
		},
	}
	cmd.Flags().StringVar(&request.Room, "room", "", "room in which the function runs (required)")
	cmd.Flags().StringVar(&request.ID, "id", "", "ID of the call, to repeat it safely (default: a random one)")
	cmd.Flags().StringVar(&user.Name, "as", "", "call as this user, with the user's permissions (default: the app's backend)")
	cli.Must(cmd.MarkFlagRequired("room"))
	return cmd
}

// readInput returns the INPUT argument as compact JSON.
func (a *app) readInput(arg string) (input string, err error) {
	text := []byte(arg)
	switch arg {
	case "":
		return "", nil
	case "-":
		if text, err = a.readText(arg, 4*admin.MaxFunctionInput); err != nil {
			return "", err
		}
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return "", cli.Usagef(`INPUT is not JSON: %v; a string needs its own quotes, as in '"text"'`, err)
	}
	if compact.Len() > admin.MaxFunctionInput {
		return "", cli.Usagef("INPUT has %d bytes; the limit is %d", compact.Len(), admin.MaxFunctionInput)
	}
	return compact.String(), nil
}
