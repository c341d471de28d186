package cli

import (
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// RequireArgs accepts exactly the named arguments. It checks that GROUP is a number.
func RequireArgs(what ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < len(what) {
			return Usagef("missing %s; usage: %s", what[len(args)], cmd.UseLine())
		}
		for i, name := range what {
			if strings.TrimSpace(args[i]) == "" {
				return Usagef("invalid %s %q: must not be empty; usage: %s", name, args[i], cmd.UseLine())
			}
			if _, err := strconv.ParseUint(args[i], 10, 32); name == "GROUP" && err != nil {
				return Usagef("invalid GROUP %q: must be a number, such as 3; usage: %s", args[i], cmd.UseLine())
			}
		}
		return atMost(cmd, args, len(what))
	}
}

// narrowingFlags limit what a command acts on, or whose rights it has.
var narrowingFlags = []string{"app", "as", "device", "room", "uploader"}

// RefuseEmptyFlags refuses an empty value for a flag that narrows a command. Otherwise an unset shell
// variable would widen the command to all rooms or apps, or to the rights of a backend or operator.
func RefuseEmptyFlags(cmd *cobra.Command) error {
	for _, name := range narrowingFlags {
		if !cmd.Flags().Changed(name) {
			continue
		}
		flag := cmd.Flag(name).Value
		value := flag.String()
		if list, ok := flag.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		if strings.TrimSpace(value) == "" {
			return Usagef("invalid --%s %q: must not be empty", name, value)
		}
	}
	return nil
}

// GroupArg converts a GROUP argument that RequireArgs has validated.
func GroupArg(text string) uint32 {
	group, _ := strconv.ParseUint(text, 10, 32)
	return uint32(group)
}

// NoSubcommand rejects any argument as an unknown subcommand.
func NoSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return UnknownCommand(cmd, args[0])
	}
	return nil
}

// AtMostOne accepts no argument or one.
func AtMostOne(cmd *cobra.Command, args []string) error { return atMost(cmd, args, 1) }

// NoArgs rejects all arguments.
func NoArgs(cmd *cobra.Command, args []string) error { return atMost(cmd, args, 0) }

func atMost(cmd *cobra.Command, args []string, n int) error {
	if len(args) > n {
		if n == 0 && len(similarCommands(cmd, args[0])) > 0 {
			return UnknownCommand(cmd, args[0])
		}
		return Usagef("unexpected argument %q; usage: %s", args[n], cmd.UseLine())
	}
	return nil
}

// CompleteFile completes the first argument with files that have one of the extensions.
func CompleteFile(endings ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return endings, cobra.ShellCompDirectiveFilterFileExt
	}
}

// IsAddr reports whether text is a host:port with a nonzero port.
func IsAddr(text string) bool {
	_, port, err := net.SplitHostPort(text)
	if err != nil {
		return false
	}
	n, err := net.LookupPort("udp", port)
	return err == nil && n != 0
}
