package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// DashArgs is the annotation of a command whose arguments may start with one dash, and
// that ignores spaces around them.
const DashArgs = "dash-args"

// ProtectDashArgs puts a space before such arguments, so that they are not parsed as flags.
func ProtectDashArgs(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil {
		return args
	}
	if _, wanted := cmd.Annotations[DashArgs]; !wanted {
		return args
	}
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		if name, long := strings.CutPrefix(args[i], "--"); long {
			if f := cmp.Or(cmd.Flags().Lookup(name), cmd.InheritedFlags().Lookup(name)); f != nil && f.NoOptDefVal == "" {
				i++ // the flag's value
			}
		} else if strings.HasPrefix(args[i], "-") && args[i] != "-h" {
			args[i] = " " + args[i]
		}
	}
	return args
}
